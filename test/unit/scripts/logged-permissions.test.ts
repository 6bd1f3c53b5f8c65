// The permissions in an entry of a Raft log must mean the same to every release.
import { expect, it } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { mdump } from "../../../src/commands/generic/mdump.ts";
import { keyspaceRow } from "../../../src/engine/command-table.ts";
import { ScriptPermissions } from "../../../src/engine/permissions/script-permissions.ts";
import { ListedArguments } from "../../../src/store/arguments.ts";

function requireMdump(...commands: string[]): void {
  const encoded = JSON.stringify(["shop", [{ commands, keys: [["*", "RW"]], channels: [] }]]);
  const args = new ListedArguments(["MDUMP", "k"].map(fromLatin1));
  new ScriptPermissions().require(encoded, keyspaceRow(mdump, ""), args, 0);
}

it("applies the rules of a logged script literally, without implied denials", () => {
  expect(() => requireMdump("+@all", "-dump")).not.toThrow();
  expect(() => requireMdump("+@all", "-dump", "-mdump")).toThrow(/^NOPERM/);
});
