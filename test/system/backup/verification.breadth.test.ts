/** An RDB import counts the writes of other clients in clusters that divide their keys. */

import { join } from "node:path";
import { expect, it } from "vitest";
import { startInProcess } from "../cluster/in-process.ts";
import { places } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { relayTo, replacingOnce } from "../migration/relay.ts";
import {
  connect,
  exportFrom,
  importInto,
  runLines,
  startStandalone,
} from "../migration/servers.ts";
import { SHARDED } from "../shards/sharded-cluster.ts";

it.each([
  ["a ring of six", []],
  ["strict shards", SHARDED],
])("%s excuses a delete through another member, but no damage while idle", async (_, flags) => {
  const [source, path] = [await startStandalone(), join(temporaryFolder(), "dump.rdb")];
  const lines = Array.from({ length: 20 }, (_, n) => [`SET text${n} 1`, `RPUSH list${n} job-1`]);
  await runLines(source, ...lines.flat(), "XADD stream 1-1 a b");
  await exportFrom(source, path);
  const cluster = await startInProcess({ places: places(3, 2), flags });
  await cluster.ready();
  const [node, other] = [connect(cluster.members[0]!.port), connect(cluster.members[3]!.port)];
  await until(() => node.client.call("MDIGEST", "a", "b").then(Boolean, () => false));

  const beforeReading = () => until(async () => (await other.client.getdel("text1")) !== null);
  expect(await importInto(await relayTo(node, { beforeReading }), path)).toMatch(/1 superseded/);
  // Only the stamps of its neighbours could show that a key is lost, and this write has one.
  const requests = replacingOnce("RPUSH\r\n$5\r\nlist1", "RPUSH\r\n$5\r\nlost1");
  await expect(importInto(await relayTo(node, { requests }), path)).rejects.toThrow(
    '1 key differs: "list1" (missing)',
  );
});
