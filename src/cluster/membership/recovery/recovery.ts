/**
 * Coordinates `ringlet recover`. The coordinator has no state: a confirmed plan is part of the
 * topology document, and each repetition of the request takes the steps that remain. Any survivor
 * can therefore continue an interrupted recovery.
 */
import { LATEST_RING_FORMAT } from "../../../base/ring-format.ts";
import { shellWord } from "../../../base/shell-word.ts";
import { isPiloted, memberNoun, type StoredRecovery, type TopologyDocument } from "../document.ts";
import { changeText, refused } from "../edits.ts";
import type { ChangeUnderWay, TopologyKeeperParts } from "../keeper-parts.ts";
import type { MemberRequests } from "../member-requests.ts";
import { forcedDocument, settled } from "./forced-document.ts";
import { addressesOf, addressOf, membersNamed, replacementsOf } from "./lost-members.ts";
import { changeOf, planRecovery, type RecoveryPlan } from "./plan.ts";
import { planText, resultText } from "./plan-text.ts";
import { groupsOf, type Survivor } from "./reports.ts";
import { type SurvivingKeeper, surveyMembers } from "./survivor.ts";

export interface RecoveryRequest {
  /** The hosts, peer addresses, racks and datacenters that are lost. */
  readonly lost: readonly string[];
  /** One replacement for each entry of `lost`, or none. */
  readonly by: readonly string[];
  /** The id of the plan to carry out. If undefined, the plan is only described. */
  readonly confirm: string | undefined;
  readonly acceptsLoss: boolean;
}

export interface RecoveryResult {
  /** After "waiting", the request must be repeated. */
  readonly state: "planned" | "waiting" | "done";
  readonly text: string;
}

interface CoordinatingKeeper extends SurvivingKeeper {
  readonly memberRequests: MemberRequests;
  readonly underWay: ChangeUnderWay | undefined;
  take(document: TopologyDocument): void;
}

export class Recovery {
  readonly #keeper: CoordinatingKeeper;
  readonly #parts: TopologyKeeperParts;

  constructor(keeper: CoordinatingKeeper, parts: TopologyKeeperParts) {
    this.#keeper = keeper;
    this.#parts = parts;
  }

  /** Describes, starts or continues a recovery. Rejects like MemberRequests.change(). */
  async run(request: RecoveryRequest): Promise<RecoveryResult> {
    const { lost, by, confirm } = request;
    if (confirm === undefined) {
      const flags = `--lost ${shellWord(lost.join())}${by.length === 0 ? "" : ` --by ${shellWord(by.join())}`}`;
      return { state: "planned", text: planText(await this.#plan(request), flags) };
    }
    if (this.#keeper.document.recovery?.id !== confirm) await this.#start(request);
    const waitsFor = await this.#advance(this.#keeper.document.recovery!);
    if (waitsFor !== undefined) return { state: "waiting", text: waitsFor };
    return { state: "done", text: resultText(this.#keeper.memberRequests.present) };
  }

  async #plan(request: RecoveryRequest): Promise<RecoveryPlan> {
    const { ring, unavailableReason, pendingFormat } = this.#parts;
    const { memberRequests } = this.#keeper;
    const why = unavailableReason();
    if (why !== undefined) throw refused(`members cannot be removed from this cluster: ${why}`);
    const document = memberRequests.present;
    const named = new Set(request.lost.flatMap((name) => membersNamed(document, name)));
    const lost = document.members.filter((member) => named.has(member));
    const replacements = replacementsOf(document, request.lost, request.by);
    const indexes = lost.map(({ index }) => index);
    const staying = settled(document, indexes).members.filter(
      (one) => !indexes.includes(one.index),
    );
    if (!staying.some(({ index }) => index === ring.topology.self.index)) {
      throw refused(
        `the ${memberNoun(document)} that received this command is itself in --lost, or is joining or leaving; nothing was changed. Correct --lost, or give ${isPiloted(document) ? "--instance the address of an owner" : "--node the address of a member"} that stays`,
      );
    }
    const { survivors, silent } = await surveyMembers(this.#keeper, staying);
    if (silent.length > 0) {
      throw refused(
        `a recovery needs every survivor, and there is no answer from ${addressesOf(silent)}; nothing was changed. Start these ${memberNoun(document)}s, upgrade them if they run an older release, or add them to --lost`,
      );
    }
    const plan = planRecovery({
      document,
      placement: ring.placement,
      lost,
      replacements,
      survivors,
    });
    const pending = pendingFormat();
    if (plan.forcedBy === undefined) memberRequests.validate(changeOf(plan));
    else if (pending !== undefined) {
      throw refused(
        `${plan.forcedBy}, and a forced recovery needs ring format ${LATEST_RING_FORMAT}; nothing was changed. ${pending}`,
      );
    }
    return plan;
  }

  async #start(request: RecoveryRequest): Promise<void> {
    const plan = request.lost.length === 0 ? undefined : await this.#plan(request);
    const isCurrent = plan?.document.version === this.#keeper.document.version;
    if (plan === undefined || plan.id !== request.confirm || !isCurrent) {
      throw refused(
        "--confirm does not match the plan for these flags and the current state of the cluster; nothing was changed. Run ringlet recover with --lost and without --confirm, and review the new plan",
      );
    }
    const { id, document, lost, forcedBy } = plan;
    if (forcedBy === undefined) {
      const recovery = { id, lost: lost.map((member) => member.id) };
      await this.#keeper.memberRequests.change({ ...changeOf(plan), recovery });
      return;
    }
    if (!request.acceptsLoss) {
      throw refused(
        `${forcedBy}, so acknowledged writes may be lost; nothing was changed. To accept that, add --accept-data-loss`,
      );
    }
    const groups = plan.groups.flatMap(({ name, term, hasMajority }) =>
      hasMajority ? [] : { name, term },
    );
    this.#parts.log.warn("An operator has forced a recovery. Acknowledged writes may be lost.", {
      plan: id,
      removed: addressesOf(lost),
    });
    const indexes = lost.map(({ index }) => index);
    this.#keeper.take(forcedDocument(document, indexes, { id, groups }));
    await this.#keeper.persist();
  }

  /** Takes the next steps. Resolves to what the recovery waits for, or undefined if it is complete. */
  async #advance({ id, lost, forced }: StoredRecovery): Promise<string | undefined> {
    const { members, change, version } = this.#keeper.memberRequests.present;
    const remaining = members.filter((member) => lost.includes(member.id));
    if (remaining.some(({ index }) => !change?.goes.includes(index))) {
      throw refused(
        `the membership change was cancelled, or its new members did not start in time, so the cluster still includes ${addressesOf(remaining)}. Run ringlet recover without --confirm for a new plan`,
      );
    }
    if (remaining.length > 0) return this.#keeper.underWay?.waitsFor ?? changeText(change!);
    const { survivors, silent } = await surveyMembers(this.#keeper, members);
    const lagging = survivors.flatMap((one) => (one.version < version ? one.member : []));
    // Logs are compared only after every survivor has stopped accepting the removed members.
    if (silent.length + lagging.length > 0) {
      return `the new topology has not been confirmed by ${addressesOf([...silent, ...lagging])}`;
    }
    const unrepaired = forced === undefined ? [] : await this.#force(id, survivors);
    const waits = survivors.flatMap((survivor) => {
      const wait = waitOf(survivor, unrepaired.includes(survivor));
      return wait === undefined ? [] : `at ${addressOf(survivor.member)}, ${wait}`;
    });
    const leaderless = groupsOf(survivors).find(({ hasMajority }) => !hasMajority);
    return waits[0] ?? (leaderless && `${leaderless.name} has no majority yet`);
  }

  /** Recovers each group at its newest log. Resolves to the survivors that are still repairing. */
  async #force(id: string, survivors: readonly Survivor[]): Promise<Survivor[]> {
    const groups = groupsOf(survivors).filter(({ hasMajority }) => !hasMajority);
    const answers = await Promise.all(
      survivors.map(({ member }) => {
        const leads = groups.flatMap(({ name, newest }) => (newest?.member === member ? name : []));
        return this.#keeper.ask(member.index, { type: "recovery-step", id, leads });
      }),
    );
    return survivors.filter((_, at) => answers[at] !== true);
  }
}

function waitOf({ groups, isFenced }: Survivor, isRepairing: boolean): string | undefined {
  const [group] = groups.flatMap(({ failure, waitsFor }) => failure ?? waitsFor ?? []);
  if (group !== undefined) return group;
  if (isFenced) return "ranges are being copied";
  return isRepairing ? "ranges are being repaired" : undefined;
}
