// The reasons that a member gives if some members have set their logs aside after a power failure.
import { expect, it } from "vitest";
import {
  type GroupView,
  unavailableReasonOf,
} from "../../../src/group/status/unavailable-reason.ts";

/** Returns the reason at the member a, which has heard no hello from b and c. */
const reasonWith = (view: Pick<GroupView, "hasSetAsideLog" | "abstaining">) =>
  unavailableReasonOf({
    name: "strict databases",
    labelOf: (node) => node,
    status: undefined,
    holders: [],
    isConfirmed: false,
    othersLackVoters: false,
    awaited: ["b", "c"],
    present: ["a"],
    absent: ["b", "c"],
    ...view,
  });

it("asks for --accept-data-loss if a majority is known to have lost power", () => {
  const start = "the strict databases wait for --accept-data-loss yes: ";
  expect(reasonWith({ hasSetAsideLog: true, abstaining: ["b"] })).toContain(`${start}a and b lost`);
  expect(reasonWith({ hasSetAsideLog: false, abstaining: ["b", "c"] })).toContain(start);
});

it("makes that advice conditional while a majority may still have its logs", () => {
  expect(reasonWith({ hasSetAsideLog: true, abstaining: [] })).toMatch(
    /^this member is waiting .* not connected to b and c\. .* If that happened to a majority/,
  );
  expect(reasonWith({ hasSetAsideLog: false, abstaining: ["b"] })).toMatch(/not connected to c$/);
});
