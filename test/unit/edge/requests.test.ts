// What an edge node sends again when its connection was lost, as the commands themselves say what
// they do.
import { expect, it } from "vitest";
import { READ_COMMANDS } from "../../../src/base/generated/commands.ts";
import { sessionCommands } from "../../../src/server/session-commands.ts";
import { commands } from "../../../src/store/commands/commands.ts";

it("no command that writes passes for a read", () => {
  const all = [...commands, ...sessionCommands];
  for (const name of READ_COMMANDS) {
    const found = all.find((command) => command.name === name);
    expect([name, found?.flags.includes("write")]).toEqual([name, false]);
  }
});
