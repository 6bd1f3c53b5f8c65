import { expect, it } from "vitest";
import { padded, withoutPadding } from "../../../src/sim/workload/padding.ts";

it("a report shows the names of values without their padding, also in JSON", () => {
  for (let length = 4; length < 300; length++) {
    const [one, other] = [padded("a.1", length), padded("b.2", length)];
    expect(one).toHaveLength(length);
    expect(withoutPadding(`MSET k ${one} k_2 ${other}`)).toBe("MSET k a.1_ k_2 b.2_");
    expect(withoutPadding(JSON.stringify([one + other]))).toBe('["a.1_b.2_"]');
  }
});
