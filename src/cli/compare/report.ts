// Formats the findings of `ringlet compare` as text or as JSON.

import { bytesOf, decoded, firstBytes, quoted } from "../../client/text/bytes.ts";
import {
  type DifferenceKind,
  type Finding,
  type Findings,
  MAX_NAME_BYTES,
  type UnverifiedKind,
} from "../../migration/compare/findings.ts";
import { addressOf } from "../connect/node-access.ts";
import type { CompareOptions } from "./compare-options.ts";

const LABELS: Readonly<Record<DifferenceKind | UnverifiedKind, string>> = {
  missingInA: "missing in A",
  missingInB: "missing in B",
  type: "different type",
  value: "different value",
  expiry: "different expiry",
  changing: "kept changing",
  unreadable: "unreadable",
  clock: "expired early",
};
const LABEL_COLUMNS = Math.max(...Object.values(LABELS).map(({ length }) => length));
/** The text shows this much of a name. JSON has up to MAX_NAME_BYTES. */
const SHOWN_NAME_BYTES = 200;

export function reportText(findings: Findings, options: CompareOptions): string {
  const lines = [`A: ${addressOf(options.a)}`, `B: ${addressOf(options.b)}`];
  for (const { listed, total } of [findings.differences, findings.unverified]) {
    for (const finding of listed) lines.push(findingText(finding));
    if (total > listed.length) lines.push(`… and ${total - listed.length} more (see --max-listed)`);
  }
  for (const note of notesOf(findings, options)) lines.push(`note: ${note}`);
  for (const problem of findings.problems) lines.push(`not verified: ${problem}`);
  return `${lines.join("\n")}\n${summaryOf(findings)}\n`;
}

/** Adds the limits of the comparison, so that "equal" is not mistaken for a result about all data. */
function* notesOf(findings: Findings, { pattern, isOneWay }: CompareOptions): Generator<string> {
  yield* findings.notes;
  if (isOneWay) yield "keys and definitions that only B has were ignored";
  if (pattern === undefined) return;
  const shown = quoted(bytesOf(pattern));
  yield findings.databases.size === 0 && findings.isComplete
    ? `no key matches ${shown}`
    : `only the keys that match ${shown} were compared`;
}

function findingText(finding: Finding): string {
  const { kind, subject, database, name, nameBytes, a, b, reason } = finding;
  const place = database === undefined ? "" : `db ${database} `;
  const isCut = nameBytes > SHOWN_NAME_BYTES;
  const shown = isCut
    ? `${quoted(firstBytes(name, SHOWN_NAME_BYTES))}… (${nameBytes} bytes)`
    : quoted(name);
  const detail = reason ?? finding.detail ?? (a === undefined ? undefined : `${a} in A, ${b} in B`);
  return `${LABELS[kind].padEnd(LABEL_COLUMNS)}  ${place}${subject} ${shown}${detail ? `: ${detail}` : ""}`;
}

function summaryOf(findings: Findings): string {
  const { result, equalKeys, differences, unverified, problems } = findings;
  const parts = [`${equalKeys} ${equalKeys === 1 ? "key is" : "keys are"} equal`];
  for (const [{ total, counts }, one, many] of [
    [differences, "difference", "differences"],
    [unverified, "key was not verified", "keys were not verified"],
  ] as const) {
    if (total === 0) continue;
    const kinds = Object.entries(counts)
      .filter(([, count]) => count > 0)
      .map(([kind, count]) => `${count} ${LABELS[kind as keyof typeof LABELS]}`);
    parts.push(`${total} ${total === 1 ? one : many} (${kinds.join(", ")})`);
  }
  if (problems.size > 0) parts.push("the comparison did not cover everything");
  return `${result}: ${parts.join("; ")}`;
}

export function reportJson(findings: Findings, options: CompareOptions): string {
  const { result, equalKeys, goneKeys, differences, unverified } = findings;
  const report = {
    result,
    isComplete: findings.isComplete,
    a: addressOf(options.a),
    b: addressOf(options.b),
    expiryToleranceMs: options.toleranceMs,
    counts: { equal: equalKeys, gone: goneKeys, ...differences.counts, ...unverified.counts },
    differences: differences.listed.map(findingJson),
    unverified: unverified.listed.map(findingJson),
    problems: [...findings.problems],
    notes: [...notesOf(findings, options)],
  };
  // JSON.stringify() leaves some characters that can control a terminal.
  return `${JSON.stringify(report).replace(/[^ -~]/g, escaped)}\n`;
}

const escaped = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;

function findingJson({ name, nameBytes, ...finding }: Finding): object {
  const text = decoded(name);
  return {
    ...finding,
    ...(text === undefined ? { nameBase64: btoa(name) } : { name: text }),
    ...(nameBytes > MAX_NAME_BYTES && { nameBytes }),
  };
}
