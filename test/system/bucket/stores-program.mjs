// Uses each bucket in its arguments, and prints "ok" or the error. It exits without close(), because
// idle connections must not keep a process alive.
import assert from "node:assert";
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import process from "node:process";
import { probeStore } from "../../../src/bucket/probe.ts";
import { openBucket } from "../../../src/runtime/node/bucket/open-bucket.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";

for (const url of process.argv.slice(2)) {
  try {
    const { store, sealer } = await openBucket({ url, key: "k".repeat(32), environment: {} });
    await probeStore(store, nodeRuntime);
    for (const length of [0, 500, 1_500_000]) {
      const name = `log/${length}`;
      const contents = Buffer.from(randomBytes(length).toString("hex"));
      const sealed = await sealer.seal(name, [contents]);
      assert.equal(await store.get(name), undefined);
      assert.equal(await store.create(name, sealed), true);
      assert.equal(await store.create(name, sealed), false);
      assert.ok(contents.equals(await sealer.open(name, await store.get(name))));
    }
    assert.equal((await store.list("log/", { after: "log/0" })).length, 2);
    console.log("ok");
  } catch (error) {
    console.log(error.code, error.message);
  }
}
