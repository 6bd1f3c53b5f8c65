/** Implements RINGLET MEMBER on ring members. Standalone bundles do not include this file. */

import { capitalised } from "../base/capitalised.ts";
import { RingletError } from "../base/errors.ts";
import type { TopologyDocument } from "../cluster/membership/document.ts";
import { changeText, refused } from "../cluster/membership/edits.ts";
import type { TopologyKeeper } from "../cluster/membership/keeper.ts";
import type { AcceptedLosses } from "../cluster/membership/messages.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import type { LaterReply } from "../engine/kernel-driver.ts";
import type { Arguments } from "../store/arguments.ts";
import { CommandError, syntaxError } from "../store/command.ts";
import type { Plan } from "./machine.ts";
import { parseMemberAddress } from "./member-address.ts";
import type { ServingState } from "./serving-state.ts";

/** The parts of the TopologyKeeper that the command uses. */
export type ManagedMembers = Pick<
  TopologyKeeper,
  "memberRequests" | "document" | "underWay" | "decisions" | "onChange" | "mayExit" | "recovery"
>;

interface MemberCall {
  readonly args: Arguments;
  readonly reply: RespWriter;
  readonly host: { readonly state: Pick<ServingState, "machine"> };
}

/** Runs RINGLET MEMBER. `keeper` is undefined if membership is static. Throws CommandError. */
export function manageMembers(
  { args, reply, host }: MemberCall,
  keeper: ManagedMembers | undefined,
): LaterReply | undefined {
  if (keeper === undefined) throw new CommandError("ERR the members of this ring cannot change");
  const { memberRequests } = keeper;
  const action = args.word(2);
  switch (action) {
    case "leave":
    case "remove": {
      if (args.length < 4) throw syntaxError();
      const accepts = lossesIn(partsFrom(args, 4));
      return replyWith(() => memberRequests.part({ action, member: args.text(3), accepts }));
    }
    case "replace": {
      if (args.length < 5) throw syntaxError();
      const adds = [{ ...parseMemberAddress(args.text(4)), instead: args.text(3) }];
      const accepts = lossesIn(partsFrom(args, 5));
      return replyWith(() => memberRequests.change({ adds, removes: [], accepts }));
    }
    case "plan": {
      const replyWithPlan = (plan: Plan) =>
        replyWith(async () => {
          const isHash = typeof plan === "string";
          const forecast = isHash ? undefined : await memberRequests.growth?.forecast();
          const text = isHash ? memberRequests.planHash(plan) : memberRequests.plan(plan, forecast);
          await host.state.machine?.sharePlan(plan);
          return text;
        });
      if (args.length === 5 && args.word(3) === "hash") return replyWithPlan(args.word(4));
      const { add = [], remove = [], ...losses } = partsFrom(args, 3, ["add", "remove"]);
      if (add.length + remove.length === 0) throw syntaxError();
      const change = {
        adds: add.map(parseMemberAddress),
        removes: remove,
        accepts: lossesIn(losses),
      };
      return replyWithPlan(change);
    }
    case "recover":
      return recover(args, keeper);
    case "commit":
    case "cancel":
      if (args.length !== 3) throw syntaxError();
      return replyWith(() => memberRequests[action]());
    case "wait":
      if (args.length !== 3) throw syntaxError();
      return replyWith(() => endOfChange(keeper));
    default:
      if (action !== "status" || args.length !== 3) throw syntaxError();
      reply.bulk(statusOf(keeper));
      return undefined;
  }
}

/** Replies with the state of the recovery and a text for the operator. Throws CommandError. */
function recover(args: Arguments, { recovery }: ManagedMembers): LaterReply {
  const acceptsLoss = args.word(args.length - 1) === "accept-data-loss";
  const end = args.length - Number(acceptsLoss);
  const {
    lost = [],
    by = [],
    confirm = [],
    ...others
  } = partsFrom(args, 3, ["lost", "by", "confirm"], end);
  const isEmpty = lost.length + confirm.length === 0;
  if (isEmpty || confirm.length > 1 || Object.keys(others).length > 0) throw syntaxError();
  return recovery.run({ lost, by, confirm: confirm[0], acceptsLoss }).then(
    ({ state, text }) =>
      (reply: RespWriter) => {
        reply.array(2);
        reply.bulk(state);
        reply.bulk(text);
      },
    errorReply,
  );
}

/**
 * Resolves when the current change is complete, and rejects if it is cancelled. A leaving member
 * replies as soon as the data has moved, because it then disconnects its clients.
 */
function endOfChange(keeper: ManagedMembers): Promise<string> {
  const { change, members } = keeper.document;
  if (change === undefined) return Promise.resolve("no change is under way");
  const idsOf = (indexes: readonly number[]) =>
    members.flatMap(({ index, id }) => (indexes.includes(index) ? id : []));
  return new Promise((resolve, reject) => {
    const check = (document: TopologyDocument) => {
      const isOver = document.change?.id !== change.id;
      if (!isOver && !keeper.mayExit) return;
      unsubscribe();
      const isMember = (id: string) => document.members.some((member) => member.id === id);
      const isComplete = idsOf(change.comes).every(isMember) && !idsOf(change.goes).some(isMember);
      if (isComplete || !isOver) resolve("the change is complete");
      else
        reject(
          refused(
            `the change was cancelled, and the members are as before: ${change.what}. See the logs of the members`,
          ),
        );
    };
    const unsubscribe = keeper.onChange(check);
    check(keeper.document);
  });
}

function statusOf({ document, underWay, decisions }: ManagedMembers): string {
  const { change, conversion } = document;
  if (change === undefined && conversion !== undefined) {
    return `database ${conversion.database} is being made strict (${conversion.step}). If this lasts, start the members that are down`;
  }
  if (change === undefined) {
    return decisions.lacksVotes
      ? "no change is under way. This node has restarted, and cannot vote on a change until it has heard from the other members: start the members that are down"
      : "no change is under way";
  }
  const { waitsFor, leftMs } = underWay ?? {};
  const left = leftMs && `members are copying data, about ${Math.ceil(leftMs / 1000)} s remaining`;
  const more = waitsFor ?? left;
  return more ? `${changeText(change)}. ${capitalised(more)}` : changeText(change);
}

const LOSS_WORDS = ["lose-group", "lose-copy", "lose-writes"];

/** Groups the arguments from `first` on by the keyword that precedes them. */
function partsFrom(
  args: Arguments,
  first: number,
  words: readonly string[] = [],
  end = args.length,
): { [word: string]: string[] } {
  const parts: { [word: string]: string[] } = {};
  let present: string[] | undefined;
  for (let at = first; at < end; at++) {
    const word = args.word(at);
    if ([...words, ...LOSS_WORDS].includes(word)) {
      present = parts[word] ??= [];
    } else if (present === undefined) throw syntaxError();
    else present.push(args.text(at));
  }
  if (Object.values(parts).some(({ length }) => length === 0)) throw syntaxError();
  return parts;
}

const lossesIn = (parts: { [word: string]: string[] }): AcceptedLosses => ({
  groups: parts["lose-group"] ?? [],
  copies: parts["lose-copy"] ?? [],
  writes: parts["lose-writes"] ?? [],
});

async function replyWith(work: () => Promise<string>): LaterReply {
  try {
    const text = await work();
    return (reply) => reply.bulk(text);
  } catch (error) {
    return errorReply(error);
  }
}

function errorReply(error: unknown): Awaited<LaterReply> {
  if (!(error instanceof RingletError)) throw error;
  const { code, message } = error;
  return (reply) => reply.error(`${code} ${message}`);
}
