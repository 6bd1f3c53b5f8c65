// The smoke test of edge nodes, which runs in every runtime.

import { createNode } from "ringlet";

/**
 * Runs the checks against the member whose web listener is at `connect`. Returns the number of
 * checks that passed.
 */
export async function smoke(connect) {
  let checks = 0;
  const check = (is, expected) => {
    if (String(is) !== String(expected)) throw new Error(`${is} in place of ${expected}`);
    checks++;
  };
  const codeOf = (work) =>
    work.then(
      () => "none",
      ({ code }) => code,
    );
  const node = await createNode({ role: "edge", connect, password: "secret" });
  await node.ready({ signal: AbortSignal.timeout(10_000) });
  check(node.state, "online");
  check(node.members().length, 0);
  await node.set("edge", 41);
  check(await node.execute(["INCR", "edge"]), 42);
  check(new TextDecoder().decode(await node.get("edge")), "42");
  await node.close();
  check(await codeOf(node.get("edge")), "CLOSED");

  const refused = await createNode({ role: "edge", connect, password: "guess" });
  check(await codeOf(refused.ready()), "WRONGPASS");
  await refused.close();
  check(await codeOf(createNode({ role: "edge", connect, listen: {} })), "EDGE_CANNOT");
  return checks;
}
