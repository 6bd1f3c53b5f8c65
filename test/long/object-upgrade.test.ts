// Durable Objects that earlier releases have stored, opened by this build under workerd.
import { expect, it, onTestFinished } from "vitest";
import { LATEST_RING_FORMAT } from "../../src/base/ring-format.ts";
import { breadth } from "../breadth.ts";
import { until } from "../system/helpers/until.ts";
import { ProbedWorker } from "./package/probed.ts";
import {
  FORMATS,
  PREVIOUS,
  REFUSES_DIRECTORY,
  RELEASES,
  type Release,
} from "./package/released.ts";
import {
  EXPECTED,
  OPTIONS,
  READS,
  TYPE_READS,
  TYPE_WRITES,
  TYPES_EXPECTED,
  useCell,
  WRITES,
} from "./package/released-data.ts";
import { storeAs } from "./package/stored-fixtures.ts";

const ADD = ["BF.ADD", "filter", "a"];
const MANIFEST = "SELECT CAST(bytes AS TEXT) AS text FROM ringlet_files WHERE name = 'manifest'";

/** stored-releases.test.ts opens the same formats of every release from a directory. */
const SAMPLE: readonly Release[] = [
  "4dfb69c",
  "b8d9a48f",
  "31ed7bd0",
  "23ea5052",
  PREVIOUS.release,
];

it.for(breadth(SAMPLE, RELEASES))(
  "objects of %s open with all their data, and accept writes",
  async (release, context) => {
    const worker = new ProbedWorker();
    onTestFinished(() => worker.close());
    const names = ["standalone", "member"];
    const hasTypes = (name: string) =>
      name === "member" ? FORMATS[release].ringFormat > 1 : release !== "4dfb69c";
    await storeAs(release, "objects", worker.storage, async () => {
      await worker.start(context, release);
      for (const name of names) {
        const object = worker.object(name, OPTIONS);
        await object.run({ commands: WRITES });
        if (hasTypes(name)) {
          // A member has sets once it has switched its ring format.
          await until(async () => (await object.send([["SADD", "probe", "member"]]))[0] === "1");
          await object.send(TYPE_WRITES);
        }
        await useCell(worker, name, 7);
      }
      await worker.stop();
    });

    await worker.start(context);
    for (const name of names) {
      const object = worker.object(name, OPTIONS);
      if (name === "member") expect(await object.send([ADD])).toEqual(["true"]);
      expect(await object.send([["SET", "new", "value"]])).toEqual(["OK"]);
      expect((await object.run({ query: MANIFEST })).found[0]!.text).toContain('"version":9');
      const { replies } = await object.run({ crash: true, commands: [...READS, ["GET", "new"]] });
      expect(replies).toEqual([...EXPECTED, "value"]);
      if (hasTypes(name)) expect(await object.send(TYPE_READS)).toEqual(TYPES_EXPECTED);
      expect(await useCell(worker, name)).toBe(7);
    }

    if (release === PREVIOUS.release) {
      const filtered = worker.object("filtered", OPTIONS);
      await filtered.run({ commands: [["JSON.SET", "json", "$", "1"], ADD] });
      await worker.start(context, release);
      const [reply] = await worker.object("member", OPTIONS).send([["GET", "new"]]);
      // A member that has stored a newer ring format cannot be rolled back.
      const hasSwitched = FORMATS[release].ringFormat < LATEST_RING_FORMAT;
      expect(reply).toMatch(hasSwitched ? REFUSES_DIRECTORY : /^value$/);
      // A standalone object can be rolled back.
      expect(await worker.object("standalone", OPTIONS).send([["GET", "new"]])).toEqual(["value"]);
      expect(await filtered.send([["BF.EXISTS", "filter", "a"]])).toEqual(["true"]);
    }
  },
);
