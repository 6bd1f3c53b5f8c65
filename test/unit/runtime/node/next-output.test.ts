// Tests that a Next.js server does not store its data where the next build deletes it.
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { readCreateOptions } from "../../../../src/runtime/node/create-node.ts";
import { testDirectory } from "../../../system/helpers/certificates.ts";

it("refuses a data directory in .next/standalone, except in a deployed copy", async () => {
  vi.stubEnv("NEXT_RUNTIME", "nodejs");
  onTestFinished(() => void vi.unstubAllEnvs());
  const project = testDirectory();
  const data = join(project, ".next", "standalone", "data");
  mkdirSync(data, { recursive: true });
  writeFileSync(join(project, ".next", "BUILD_ID"), "1");
  await expect(readCreateOptions({ data })).rejects.toThrow(
    `data: the next build of the application deletes ${data}`,
  );
  await expect(readCreateOptions({ data: join(project, "data") })).resolves.toBeDefined();
  rmSync(join(project, ".next", "BUILD_ID"));
  await expect(readCreateOptions({ data })).resolves.toBeDefined();
});
