/** Maintains sessions with other instances, and exchanges reports over them. */
import { messageOf, RingletError } from "../base/errors.ts";
import { formatHostPort, type HostPort } from "../base/host-port.ts";
import type { Runtime } from "../base/runtime.ts";
import { encodeMessage } from "../cluster/membership/messages.ts";
import type { LinkSession } from "../link/link.ts";
import { type InstanceLinks, REPORTS, type SessionHandler, sendMessage } from "./instance-links.ts";
import type { Wait } from "./parts.ts";
import { type NumberedReport, type Report, readReport } from "./report.ts";

/** An address at which an instance is expected. */
export interface Target {
  readonly name: string;
  /** The Runtime.monotonic() time at which the address appeared. */
  readonly since: number;
  /** True if an instance has ever answered at the address. */
  hasAnswered: boolean;
  /** True if the other end has dropped the last session, as the system does when a process dies. */
  wasDropped?: boolean;
  /** Why the latest attempt to connect has failed. Undefined if none has failed. */
  failure?: Wait | undefined;
  /** The Runtime.monotonic() time of the next attempt. */
  dialAt: number;
}

interface Contact {
  /** The address that this instance has dialled. Undefined for an accepted session. */
  readonly dialled: string | undefined;
  report?: NumberedReport;
}

const REDIAL_MS = 500;
const UNREACHABLE: readonly unknown[] = ["DIAL_TIMEOUT", "DIAL_FAILED"];
const ANSWERING = { hasAnswered: true, wasDropped: false, failure: undefined } as const;

export class Survey {
  /** The wanted addresses from which there is no report. */
  silent: readonly Readonly<Target>[] = [];
  /** Increases whenever a session opens or closes, and whenever a report is sent or received. */
  revision = 0;
  readonly #runtime: Runtime;
  readonly #links: InstanceLinks;
  readonly #contacts = new Map<LinkSession, Contact>();
  #targets = new Map<string, Target>();
  #own: NumberedReport | undefined;
  #ownText = "";

  constructor(runtime: Runtime, links: InstanceLinks) {
    this.#runtime = runtime;
    this.#links = links;
    links.serve(REPORTS, (session) => this.#opened(session, undefined));
  }

  /** The latest report of every other connected instance. */
  get reports(): NumberedReport[] {
    const byId = new Map<string, NumberedReport>();
    for (const { report } of this.#contacts.values()) {
      if (report === undefined || report.id === this.#own?.id) continue;
      if (report.sequence > (byId.get(report.id)?.sequence ?? 0)) byId.set(report.id, report);
    }
    return [...byId.values()];
  }

  /**
   * The addresses at which the process has exited: nothing listens there, or the session was dropped
   * and the address has become unreachable. A blocked process or a partition causes neither.
   */
  get exited(): string[] {
    const hasExited = ({ failure, wasDropped }: Readonly<Target>) =>
      failure?.code === "DIAL_REFUSED" || (wasDropped && UNREACHABLE.includes(failure?.code));
    return this.silent.filter(hasExited).map(({ name }) => name);
  }

  /** How far the clock of each connected member of a cluster is ahead of this instance's, in ms. */
  clockOffsets(origin: string): number[] {
    const byId = new Map<string, number>();
    for (const [session, { report }] of this.#contacts) {
      if (report?.view?.document.origin === origin) byId.set(report.id, session.clockOffsetMs);
    }
    return [...byId.values()];
  }

  /** Sends this instance's report to all connected instances, if it has changed. */
  publish(report: Report): void {
    const text = textOf(report);
    if (text === this.#ownText) return;
    this.revision++;
    this.#ownText = text;
    this.#own = { ...report, sequence: (this.#own?.sequence ?? 0) + 1 };
    const body = encodeMessage(this.#own);
    for (const session of this.#contacts.keys()) sendMessage(session, body);
  }

  /** Returns true if `report` equals the last one that was published. */
  hasPublished(report: Report): boolean {
    return textOf(report) === this.#ownText;
  }

  /** Dials the addresses that have no session, and ends needless sessions between standbys. */
  reach(addresses: readonly HostPort[]): void {
    const now = this.#runtime.monotonic();
    const answering = new Set([this.#own && formatHostPort(this.#own.address)]);
    for (const { dialled, report } of this.#contacts.values()) {
      if (report !== undefined) answering.add(dialled).add(formatHostPort(report.address));
    }
    const targets = new Map<string, Target>();
    for (const address of addresses) {
      const name = formatHostPort(address);
      if (targets.has(name)) continue;
      const target = this.#targets.get(name) ?? { name, since: now, hasAnswered: false, dialAt: 0 };
      targets.set(name, target);
      if (answering.has(name)) Object.assign(target, ANSWERING);
      else if (now >= target.dialAt) void this.#dial(address, target);
    }
    this.#targets = targets;
    this.silent = [...targets.values()].filter(({ name }) => !answering.has(name));
    for (const [session, { dialled, report }] of this.#contacts) {
      if (dialled === undefined || targets.has(dialled)) continue;
      if (isStandby(this.#own) && isStandby(report)) session.close("no longer needed");
    }
  }

  async #dial(address: HostPort, target: Target): Promise<void> {
    target.dialAt = Number.POSITIVE_INFINITY;
    try {
      await this.#links.dial(address, REPORTS, (session) => this.#opened(session, target.name));
    } catch (error) {
      const code = error instanceof RingletError ? error.code : "LINK_DOWN";
      target.failure = { code, reason: messageOf(error).replace(/\.$/, "") };
    }
    target.dialAt = this.#runtime.monotonic() + REDIAL_MS;
  }

  #opened(session: LinkSession, dialled: string | undefined): SessionHandler {
    const contact: Contact = { dialled };
    this.#contacts.set(session, contact);
    this.revision++;
    if (this.#own !== undefined) sendMessage(session, encodeMessage(this.#own));
    return {
      received: (body) => {
        this.revision++;
        const report = readReport(body);
        if (report === undefined) session.reject("its report cannot be read");
        else contact.report = report;
      },
      closed: (reason) => {
        this.#contacts.delete(session);
        this.revision++;
        const target = contact.report && this.#targets.get(formatHostPort(contact.report.address));
        if (target !== undefined) target.wasDropped = reason === "lost";
      },
    };
  }
}

/** The version stands for the document, which is too long to compare on every tick. */
function textOf(report: Report): string {
  const view = report.view && { ...report.view, document: report.view.document.version };
  return JSON.stringify({ ...report, view });
}

const isStandby = (report: Report | undefined): boolean =>
  report?.origin !== undefined && report.member === undefined;

const MAX_LISTED = 3;

/** Lists addresses that do not answer, each with its reason. */
export function describeSilent(silent: readonly Readonly<Target>[]): string {
  const listed = silent
    .slice(0, MAX_LISTED)
    .map(({ name, failure }) => `${name} (${failure?.reason ?? "no answer yet"})`);
  const more = silent.length > MAX_LISTED ? ` and ${silent.length - MAX_LISTED} more` : "";
  return listed.join(", ") + more;
}
