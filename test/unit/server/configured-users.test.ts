// Tests which differences between a node's configuration and its record are applied to the users.

import { expect, it } from "vitest";
import { wasApplied } from "../../../src/server/configured-changes.ts";
import {
  ConfiguredUsers,
  parseUsersFile,
  passwordHashOf,
  type StartRecord,
} from "../../../src/server/users/configured-users.ts";
import type { UserTable } from "../../../src/server/users/user-table.ts";

const NOW = 1000;
const fileOf = (text: string) =>
  parseUsersFile(text, "users.acl", { table: { get: () => undefined }, channels: [] });
const namesIn = ({ users }: UserTable) => users.map(({ name }) => name).sort();

interface Start {
  readonly record?: StartRecord | undefined;
  readonly text?: string;
  readonly password?: string;
  readonly at?: number;
  readonly isMember?: boolean;
}

function start(before: UserTable, { record, text, password, at, isMember = true }: Start) {
  const file = text === undefined ? undefined : fileOf(text);
  const wanted = { password: passwordHashOf(password), file, at };
  const configured = new ConfiguredUsers(record, wanted, isMember ? undefined : before, NOW);
  const table = configured.applyTo(before);
  configured.settle(table);
  return { table, record: configured.record };
}

it.each([
  ["a change that another member has made", "AB", "AB", true],
  ["a change that a later one has replaced", "ABC", "AB", true],
  ["a new value", "AB", "BC", false],
  ["a return to an earlier value", "AB", "BA", false],
  ["a change that is repeated after it was taken back", "ABA", "AB", false],
  ["a change from an unknown value to the current one", "AB", "XB", true],
])("knows whether the cluster has applied %s", (_, history, [from, to], expected) => {
  expect(wasApplied([...history], { from: from!, to: to! })).toBe(expected);
});

it("does not repeat a change after a crash that has left the old record", () => {
  const { record, table } = start({ users: fileOf("user ann").users }, { text: "user ann" });
  const text = "user ann\nuser bob";
  const applied = start(table, { record, text }).table;
  expect(namesIn(applied)).toEqual(["ann", "bob"]);
  const deleted = { ...applied, users: table.users };
  expect(namesIn(start(deleted, { record, text }).table)).toEqual(["ann"]);
});

it("revokes the old password if a member that still has it defines the default user", () => {
  const { record } = start({ users: [] }, { password: "old" });
  const first = start({ users: [] }, { record, password: "new" });
  const defined = { users: fileOf("user default on >old").users };
  const noted = start(defined, { record: first.record, password: "new" }).table;
  const { users } = start(noted, { record, password: "new" }).table;
  expect(users[0]!.passwords).toEqual([passwordHashOf("new")]);
});

it("lets a new process of a home undo a change, but not a standby that started before it", () => {
  const old = { text: "user ann\nuser bob", isMember: false };
  const first = start({ users: [] }, { ...old, at: 1 });
  const { table, record } = start(first.table, { ...old, ...first, text: "user ann", at: 3 });
  expect(namesIn(start(table, { ...old, record, at: 2 }).table)).toEqual(["ann"]);
  expect(namesIn(start(table, { ...old, record, at: 4 }).table)).toEqual(["ann", "bob"]);
  const ofWrongClock = { ...record, at: NOW + 1 };
  expect(namesIn(start(table, { ...old, record: ofWrongClock, at: 4 }).table)).toContain("bob");
});

it("deletes the last user of an ACL file, and keeps the default user's password", () => {
  const options = { isMember: false };
  const first = start({ users: [] }, { ...options, text: "user default on >pw\nuser bob on >b" });
  const { table } = start(first.table, { ...options, record: first.record, text: "" });
  expect(table.users).toMatchObject([{ name: "default", passwords: [passwordHashOf("pw")] }]);
});
