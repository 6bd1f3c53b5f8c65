// Defines the flags of `ringlet cli`. They have the names and letters of the flags of redis-cli.

import type { Flag } from "../../base/settings/flag.ts";
import { ACCESS_FLAGS, NODE_FLAG } from "../arguments/flags.ts";

const valued = (name: string, value: string, description: string, more: Partial<Flag>): Flag => ({
  name,
  value,
  description,
  default: "none",
  flagOnly: true,
  ...more,
});

const switched = (name: string, description: string, more: Partial<Flag> = {}): Flag =>
  valued(name, "", description, { isSwitch: true, default: "off", ...more });

export const SHELL_FLAGS: readonly Flag[] = [
  { ...NODE_FLAG, short: "u" },
  valued("host", "host", "Host of the node.", { short: "h", default: "127.0.0.1" }),
  valued("port", "number", "Port of the node.", { short: "p", default: "8102" }),
  valued("socket", "path", "Unix socket of the node.", { short: "s" }),
  valued("database", "number", "Database to select.", {
    short: "n",
    default: "that of the URL, or 0",
    alsoCalled: ["db"],
  }),
  valued("user", "name", "ACL user to log in as.", {
    default: "default",
    alsoCalled: ["username"],
  }),
  valued(
    "pass",
    "password",
    "Password or ticket. Prefer RINGLET_PASSWORD or REDISCLI_AUTH, because other users can read the arguments of a process.",
    { short: "a", alsoCalled: ["password", "requirepass", "token"] },
  ),
  switched("askpass", "Ask for the password in the terminal."),
  switched("tls", "Connect over TLS."),
  ...ACCESS_FLAGS,
  switched("raw", "Print replies without types and quotes.", {
    default: "on, unless the output is a terminal",
  }),
  switched("no-raw", "Print replies with types and quotes, also into a pipe or file."),
  switched("stdin", "Read the last argument of the command from standard input.", { short: "x" }),
  switched("cluster-redirects", "Follow the MOVED and ASK redirections of a Redis Cluster.", {
    short: "c",
  }),
  switched("resp3", "Use RESP3 instead of RESP2.", { short: "3" }),
  switched("resp2", "Use RESP2.", { short: "2", default: "on" }),
  switched("exit-code", "Exit with 1 if a command fails.", { short: "e", default: "always on" }),
  switched("no-auth-warning", "Print no warning about a password in the arguments.", {
    default: "always on",
  }),
  switched("scan", "List the keys with SCAN."),
  valued("pattern", "glob", "Keys that --scan lists.", { default: "*" }),
  valued("count", "number", "Keys that --scan examines with each command.", { default: "1000" }),
  switched(
    "pipe",
    "Send the commands on standard input in a pipeline, and print only errors and a summary.",
  ),
  valued("history", "path", "File for the history of the shell, or none.", {
    default: ".ringlet_history in the home directory",
    flagOnly: false,
  }),
];

/** The other flags of redis-cli, and what to do instead. */
export const REMEDIES: readonly (readonly [flags: readonly string[], remedy: string])[] = [
  [["--rdb", "--functions-rdb"], "Use ringlet snapshot export <file>"],
  [["--eval"], "Send EVAL, or load a file with ringlet cli -x SCRIPT LOAD < script.lua"],
  [["--insecure"], "Give --cacert <file> with the CA that has signed the node's certificate"],
  [["-r", "-i"], "Repeat the command in a loop of your shell"],
  [["--stat", "--latency", "--cluster"], "Use ringlet status, or redis-cli itself"],
  [["--bigkeys", "--memkeys", "--hotkeys", "--csv", "--json"], "Use redis-cli for it"],
];
