// The image's /bin/sh, which must let the last command of a script receive the container's signals.
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { beforeEach, describe, expect, it } from "vitest";
import { requireProgram } from "../helpers/programs.ts";

const SHELL = fileURLToPath(new URL("../../../deploy/redis-image/sh", import.meta.url));
/** Stands for the server, and prints its process ID. */
const SERVER = "readlink /proc/self";

describe.runIf(process.platform === "linux")("the shell of the Redis image", () => {
  beforeEach((context) => void requireProgram(context, "busybox"));

  it.for([
    ["-c", `${SERVER} 2>&1`],
    ["-c", `if [ -n "$UNSET" ]; then false; else ${SERVER}; fi`],
    ["-ec", `true && ${SERVER}`],
    ["-c", `true\nif true; then\n  ${SERVER}\nfi\n\n# A comment\n`],
    ["-c", `${SERVER} \\\n`],
    ["-e", "-o", "pipefail", "-c", "--", `${SERVER}\n`],
    ["-c", '"$0" "$@"', ...SERVER.split(" ")],
  ])("is replaced by the last command of %j %j", (args) => {
    const { pid, stdout, stderr } = spawnSync(SHELL, args, { encoding: "utf8" });
    expect(stdout + stderr).toBe(`${pid}\n`);
  });

  it.for([
    [["-c", "echo 'a\\nb'; echo -e 'c\\nd'; echo -n e"], "a\nb\nc\nd\ne"],
    [["-c", "[[ a == a ]] && printf '<%s>' \"$@\"", "name", "-c", "", "a  *"], "<-c><><a  *>"],
    [["-e", "/dev/null", "-c", "echo unused"], ""],
    [["-c", ""], ""],
  ] as const)("runs %j", ([args, output]) => {
    const { status, stdout, stderr } = spawnSync(SHELL, args, { encoding: "utf8" });
    expect([status, stdout + stderr]).toEqual([0, output]);
  });
});
