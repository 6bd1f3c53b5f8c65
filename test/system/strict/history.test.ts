// The negative control of the client histories: two unrelated nodes are not one database.
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import { until } from "../helpers/until.ts";
import { startStandalone } from "../migration/servers.ts";
import { History } from "./history.ts";

it("a history that is not linearizable is reported, and saved whole", async () => {
  const history = new History([(await startStandalone()).port, (await startStandalone()).port]);
  const clients = history.run(4);
  await until(() => history.answered > 300);
  history.end();
  await clients;
  const [violation] = history.violations(["a log"], testDirectory());
  const saved = JSON.parse(readFileSync(/\(see (.+)\):/.exec(violation!)![1]!, "utf8"));
  expect(Object.values(saved.operations).flat()).toHaveLength(history.answered);
  expect(saved.logs).toEqual(["a log"]);
});
