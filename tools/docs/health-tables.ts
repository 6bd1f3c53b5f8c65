// Generates the tables of the reference of health rules.
import { capitalised } from "../../src/base/capitalised.ts";
import { type NodeRule, strictOnly, VERDICTS } from "../../src/health/rule.ts";
import { CLUSTER_RULES, NODE_RULES } from "../../src/health/rules.ts";
import { markdownTable } from "./table.ts";

const sentence = (text: string) => `${capitalised(text).replace(/--[a-z-]+/g, "`$&`")}.`;

/** Returns the table of the rules for a "node", or of those for a "cluster". */
export function healthTable(scope: string): string {
  if (scope === "node") {
    const head = ["code", "condition", "`/readyz`", "clients", "status"];
    return markdownTable(head, NODE_RULES.map(rowOf));
  }
  const rows = Object.keys(VERDICTS)
    .reverse()
    .flatMap((status) => CLUSTER_RULES.filter((rule) => rule.status === status));
  return markdownTable(
    ["status", "condition"],
    rows.map(({ status, text }) => [`\`${status}\``, sentence(text)]),
  );
}

function rowOf({ code, text, delayMs, affects, unready, closes, status }: NodeRule): string[] {
  const delay = delayMs === undefined ? "" : ` Applies after ${delayMs / 1000} s.`;
  return [
    `\`${code}\``,
    sentence(text) + delay,
    unready === undefined ? "" : affects === strictOnly ? "503, except `/readyz/ring`" : "503",
    closes === undefined ? "" : "closed",
    status === undefined ? "" : `\`${status}\``,
  ];
}
