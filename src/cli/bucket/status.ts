// `ringlet bucket status`: describes a bucket, probes its store, and optionally loads all its data.

import { newLoader, withProgress } from "../../backup/staged-data.ts";
import { age } from "../../base/ages.ts";
import { RingletError } from "../../base/errors.ts";
import { bytesText } from "../../base/quantity-texts.ts";
import { askForRecord, askForRepair } from "../../bucket/ask-for-repair.ts";
import type { Bucket } from "../../bucket/bucket.ts";
import { damaged, damageOf, timeText, verifiedDamage } from "../../bucket/errors.ts";
import type { RecordHeader } from "../../bucket/format.ts";
import { type BucketReport, inspectBucket, type Period } from "../../bucket/inspect.ts";
import { probeRecovery, probeStore } from "../../bucket/probe.ts";
import { retentionText } from "../../bucket/properties.ts";
import { isUnfinishedRestore } from "../../bucket/restore.ts";
import { withSession } from "../../bucket/session.ts";
import { type UnrestorablePeriod, verifyBucket, verifyLatest } from "../../bucket/verify.ts";
import type { Colour, Paint } from "../output/colours.ts";
import { wrap } from "../output/wrap.ts";
import { count } from "../status/member-cells.ts";
import type { StatusOptions } from "./bucket-options.ts";
import { type Job, readSource, withBucket } from "./places.ts";

interface Findings {
  readonly url: string;
  readonly isEncrypted: boolean;
  readonly expiryWarning: string | undefined;
  readonly report: BucketReport;
  /** Why the probe has failed. */
  readonly probeError?: RingletError;
  /** A feature that a recovery needs, and that the store lacks. */
  readonly storeWarning?: string | undefined;
  readonly isLatestOnly: boolean;
  /** Undefined if the data was not loaded. */
  readonly failures: readonly UnrestorablePeriod[] | undefined;
  /** True if the writer has answered, which proves that no records are missing at the end. */
  readonly isConfirmed: boolean;
  /** True if the writer has answered a request for a repair. */
  readonly isRepairing?: boolean;
}

/** The verdicts. Only the first three have the exit code 0. */
const COLOURS = {
  Verified: "green",
  "Latest state verified": "green",
  "Not verified": "yellow",
  Empty: "red",
  Damaged: "red",
  Incomplete: "red",
  "Not writable": "red",
} as const satisfies Record<string, Colour>;

/** A verdict that fails has the error code with which a restore or a node would fail. */
type Verdict = readonly [name: keyof typeof COLOURS, explanation: string, errorCode?: string];

/** Resolves to the report and the exit code. Rejects with RingletError if it cannot be read. */
export async function status(options: StatusOptions, job: Job, paint: Paint) {
  const source = readSource(options.source, job.environment);
  const findings = await withBucket(source, "must exist", job, async (bucket) => {
    const isConfirmed =
      options.verifies !== "nothing" && (await withSession(bucket, job.signal, askForRecord));
    // The probe writes, so it comes after the check that the prefix is Ringlet's.
    const report = await inspectBucket(bucket, job.signal);
    const probed = await probe(bucket, job.signal);
    const isLatestOnly = options.verifies === "latest";
    const verify = isLatestOnly ? verifyLatest : verifyBucket;
    const failures =
      options.verifies === "nothing"
        ? undefined
        : await verify(bucket, report, withProgress(newLoader(), job, "verifying"), job.signal);
    const isEncrypted = source.key !== undefined;
    const found: Findings = {
      url: bucket.store.url,
      expiryWarning: bucket.expiryWarning,
      isEncrypted,
      report,
      ...probed,
      isLatestOnly,
      failures,
      isConfirmed,
    };
    // Release 0.5.0, which stores no properties, ignores the request.
    const mayRepair = report.head?.properties !== undefined;
    if (!mayRepair || damageIn(found) === undefined || isLatestIntact(found)) return found;
    return { ...found, isRepairing: await withSession(bucket, job.signal, askForRepair) };
  });
  const [name, explanation, errorCode] = verdictOf(findings);
  const rows = rowsOf(findings);
  if (findings.expiryWarning !== undefined) rows.push(row("Warning", findings.expiryWarning));
  if (errorCode !== undefined) rows.push(row("Error code", errorCode));
  const verdict = paint(COLOURS[name], name) + wrap(`${name}: ${explanation}`).slice(name.length);
  return {
    text: `${verdict}\n\n${rows.join("\n")}\n`,
    code: COLOURS[name] === "red" ? 1 : 0,
  };
}

async function probe({ store, runtime }: Bucket, signal: AbortSignal) {
  try {
    const limited = AbortSignal.any([signal, AbortSignal.timeout(PROBE_MS)]);
    await probeStore(store, runtime, limited);
    return { storeWarning: await probeRecovery(store, runtime, limited) };
  } catch (error) {
    if (signal.aborted || !(error instanceof RingletError)) throw error;
    return { probeError: error };
  }
}

/** Bounds the probe of a store that answers reads, but no writes. */
const PROBE_MS = 20_000;

const isReadOnly = (error: RingletError): boolean => error.code === "BUCKET_DENIED";

function damageIn({ url, report, failures }: Findings): RingletError | undefined {
  const [object] = report.damagedObjects;
  const listed =
    object === undefined ? undefined : damaged(url, object, "is missing or has been changed");
  return failures?.[0]?.error ?? listed;
}

/** Returns true if all the damage that was found lies before the newest snapshot. */
function isLatestIntact({ report: { isCurrent, snapshotTime }, failures = [] }: Findings): boolean {
  return isCurrent && snapshotTime !== undefined && failures.every(({ to }) => to < snapshotTime);
}

function damageText(findings: Findings, error: RingletError): string {
  const { failures, isLatestOnly, isRepairing } = findings;
  if (isLatestIntact(findings)) {
    const extent =
      failures === undefined
        ? "The listing shows no damage to the latest data, but some earlier times cannot be restored"
        : "The latest data can be restored, but some earlier times cannot";
    return `${damageOf(error)}. ${extent}. To get those times back, put the original object back. Remove any lifecycle rule that expires objects.`;
  }
  if (isRepairing) {
    return `${damageOf(error)}. The writer has the current data, and has been asked to upload it again. Keep it running until it has logged the repair. Remove any lifecycle rule that expires objects.`;
  }
  return failures === undefined || isLatestOnly ? error.message : verifiedDamage(error);
}

function verdictOf(findings: Findings): Verdict {
  const { url, report, probeError, isLatestOnly, failures } = findings;
  const { head, periods, isCurrent } = report;
  const error = damageIn(findings);
  const isOutOfScope = isLatestOnly && isLatestIntact(findings);
  if (error !== undefined && !isOutOfScope)
    return ["Damaged", damageText(findings, error), error.code];
  if (head === undefined) {
    return [
      "Empty",
      `${url} has no data. If you expected some, check the name and the prefix.`,
      "BUCKET_TIME",
    ];
  }
  if (isUnfinishedRestore(head)) {
    return [
      "Incomplete",
      "a restore into this prefix has not finished, so no node accepts it. Wait for the restore, or run it again.",
      "BUCKET_ROLE",
    ];
  }
  if (!isCurrent) {
    const last = periods.at(-1);
    return [
      "Incomplete",
      `nothing${last ? ` after ${timeText(last.to)}` : ""} can be restored until the writer has completed a snapshot. If this lasts, check the writer's log.`,
      last ? "BUCKET_GAP" : "BUCKET_TIME",
    ];
  }
  if (probeError !== undefined && !isReadOnly(probeError)) {
    return [
      "Not writable",
      "the data can be read, but the store has failed the probe.",
      probeError.code,
    ];
  }
  const unprobed = probeError === undefined ? "" : " The store was not probed.";
  if (isLatestOnly) {
    return [
      "Latest state verified",
      `the latest data can be restored${error ? ", but some earlier times cannot" : ""}. Use --verify to load the earlier times too.${unprobed}`,
    ];
  }
  return failures === undefined
    ? ["Not verified", `the listing shows no damage. Add --verify to load the data.${unprobed}`]
    : ["Verified", `every time in the restorable periods can be restored.${unprobed}`];
}

const ROLES = { home: "home", backup: "backup", restore: "output of a restore" } as const;
const LABEL_WIDTH = 13;
const UNCONFIRMED =
  "The writer has not confirmed the end of the log. Any writes after the last record are missing.";

function rowsOf(findings: Findings): string[] {
  const { url, isEncrypted, report, probeError, storeWarning, isLatestOnly, failures } = findings;
  const isRunning = findings.isConfirmed || findings.isRepairing === true;
  const { head, snapshotTime, snapshots, records, damagedObjects } = report;
  const rows = [row("Bucket", url), row("Store", probeText(probeError))];
  if (storeWarning !== undefined) rows.push(row("Warning", storeWarning));
  if (head !== undefined) {
    const newest = snapshotTime === undefined ? "" : `, the newest ${agoText(snapshotTime)}`;
    rows.push(
      row("Role", ROLES[head.role]),
      row("Writer", writerText(head, isRunning)),
      row("Last record", `${timeText(head.time)}, ${agoText(head.time)}`),
      row("Encryption", isEncrypted ? "AES-256-GCM" : "none"),
      row("Retention", head.properties ? retentionText(head.properties) : "not stored"),
      row("Snapshots", `${snapshots} (${bytesText(report.snapshotBytes)})${newest}`),
      row("Log", `${count(records, "record")} (${bytesText(report.recordBytes)})`),
      ...periodRows(report, failures ?? []),
    );
  }
  rows.push(...damagedObjects.map((name) => row("Damaged", name)));
  if (report.repairTime !== undefined) {
    rows.push(
      row("Repaired", `${timeText(report.repairTime)}, after objects were deleted or changed`),
    );
  }
  if (failures !== undefined && report.periods.length > 0) {
    const isIntact = damageIn(findings) === undefined || (isLatestOnly && isLatestIntact(findings));
    const outcome = isIntact ? "all can be loaded" : "some cannot be loaded";
    const checked = isLatestOnly
      ? "the newest snapshot and the records after it"
      : "the snapshots and records of each period";
    rows.push(row("Checked", `${checked}: ${outcome}`));
    if (head?.kind !== "release" && !isRunning) rows.push(row("Warning", UNCONFIRMED));
  }
  return rows;
}

/** Lists the restorable periods, the gaps between them and the failures, oldest first. */
function periodRows(report: BucketReport, failures: readonly Period[]): string[] {
  const { head, periods, isCurrent } = report;
  if (periods.length === 0 || isUnfinishedRestore(head!)) return [row("Restorable", "nothing")];
  const gaps = periods
    .slice(1)
    .map(({ from }, at) => ({ from: periods[at]!.to + 1, to: from - 1 }));
  const labelled = (label: string, parts: readonly Period[]) =>
    parts.map((part) => ({ ...part, label }));
  const intact = (parts: readonly Period[]) => parts.flatMap((part) => without(part, failures));
  const complete = intact(periods).flatMap((part) => without(part, report.latePeriods));
  const late = intact(periods).flatMap((part) => without(part, complete));
  const gapLabel = (from: number) => (report.damagedAfter.includes(from - 1) ? "Damaged" : "Gap");
  const rows = [
    ...labelled("Restorable", complete),
    ...labelled("Dated late", late),
    ...gaps.flatMap((gap) => labelled(gapLabel(gap.from), intact([gap]))),
    ...labelled("Damaged", failures),
  ]
    .sort((one, other) => one.from - other.from)
    .map(({ label, from, to }) => row(label, `${timeText(from)} to ${timeText(to)}`));
  const since = periods.at(-1)!.to + 1;
  return isCurrent ? rows : [...rows, row(gapLabel(since), `since ${timeText(since)}`)];
}

/** Returns the parts of a period that lie outside the failures, which are in ascending order. */
function without(period: Period, failures: readonly Period[]): Period[] {
  const parts: Period[] = [];
  let { from } = period;
  for (const failure of failures) {
    if (failure.to < from || failure.from > period.to) continue;
    if (failure.from > from) parts.push({ from, to: failure.from - 1 });
    from = failure.to + 1;
  }
  return from <= period.to ? [...parts, { from, to: period.to }] : parts;
}

function probeText(error: RingletError | undefined): string {
  if (error === undefined) return "enforces conditional writes";
  return isReadOnly(error)
    ? "not probed, because this user may not write or delete objects"
    : `${error.code}: ${error.message}`;
}

function writerText(
  { writer: { description, address }, kind }: RecordHeader,
  isRunning: boolean,
): string {
  const name = address === undefined ? description : `${description} at ${address}`;
  let state = "is running or has crashed; an idle writer uploads nothing";
  if (kind === "release") state = "has stopped";
  else if (isRunning) state = "is running";
  // The name comes from the bucket, and must not control the terminal.
  return `${name.replace(/\p{C}/gu, "?")}, which ${state}`;
}

function agoText(time: number): string {
  const ms = Date.now() - time;
  return ms > -1000 ? `${age(ms)} ago` : `${age(-ms)} ahead of this machine's clock`;
}

function row(label: string, text: string): string {
  const indent = " ".repeat(LABEL_WIDTH);
  return label.padEnd(LABEL_WIDTH) + wrap(indent + text, indent).trimStart();
}
