// Coordinates commands on keys that have a replica on a Dynomite node. The Dynomite node receives
// the client's command, as it would from another Dynomite node, and its reply counts towards the
// quorum. Ringlet replicas receive the command's effects with their stamp. A quorum is reached when
// enough replies are equal.

import { RingletError } from "../../base/errors.ts";
import type { Member, ReplicaSet } from "../../cluster/placement/topology.ts";
import { countsEveryDatacenter, neededReplicas } from "../../cluster/quorum/levels.ts";
import { QuorumFailure } from "../../cluster/quorum/quorum.ts";
import { REQUEST_KIND } from "../../cluster/ring-api.ts";
import { isBlind, isRemoval } from "../commands/blind-writes.ts";
import type { DynomiteReplicas } from "../commands/dynomite-replicas.ts";
import { KeyOrder } from "../commands/key-order.ts";
import { encodeExecute } from "../commands/requests/execute-request.ts";
import type { OwnCopy, ReplicaCommand, Run } from "../commands/requests/own-copy.ts";
import type { RingContext } from "../commands/ring-context.ts";
import { notWithDnode } from "../commands/ring-error.ts";
import { framesOf } from "../quorum/replication-frames.ts";
import { requireTakenByDynomite } from "./dnode-commands.ts";
import { DnodeRepair } from "./dnode-repair.ts";
import { agreed, inProtocol } from "./dnode-replies.ts";

export class DnodeReplicas implements DynomiteReplicas {
  readonly #context: RingContext;
  readonly #own: OwnCopy;
  /** Ensures that writes to a key are sent to other replicas in the order they ran locally. */
  readonly #order = new KeyOrder();
  readonly #repair: DnodeRepair;

  constructor(context: RingContext, own: OwnCopy) {
    this.#context = context;
    this.#own = own;
    this.#repair = new DnodeRepair({
      context,
      isDynomite: (member) => this.#isDynomite(member),
      ask: (member, command) => this.#ask(member, command),
      send: (member, args, deadline) => context.port.sendDnode(member, args, false, deadline),
      adopt: (command, isStill) =>
        this.#order.run(command.keys, async () => {
          if (await isStill()) await this.#run(command);
        }),
    });
  }

  /**
   * Returns true if any replica is known to be a Dynomite node, whether it is up or down. For
   * reads, only replicas in this datacenter are considered.
   */
  concerns({ local, remote }: ReplicaSet, writes: boolean): boolean {
    const hasOne = (members: readonly Member[]) => members.some((one) => this.#isDynomite(one));
    return hasOne(local) || (writes && remote.some(hasOne));
  }

  /** Returns true if a Ringlet replica in this datacenter is reachable. */
  hasOurs({ local }: ReplicaSet): boolean {
    const { port } = this.#context;
    return local.some((member) => !this.#isDynomite(member) && port.isUp(member));
  }

  /**
   * Throws RingletError VERSION_1_PEER, with the reason, if the command cannot be sent to Dynomite
   * replicas.
   */
  require({ args, keys, set, options }: ReplicaCommand): void {
    const peer = [...set.local, ...set.remote.flat()].find((member) => this.#isDynomite(member))!;
    if (options.database !== 0) throw notWithDnode("there is only database 0");
    if (countsEveryDatacenter(options.level)) {
      throw notWithDnode("its answers from other datacenters do not count towards this level");
    }
    const { dnodeKeyBytes } = this.#context.port;
    requireTakenByDynomite(peer, this.#context.commands, args, keys, dnodeKeyBytes);
  }

  /** Runs a read at the command's consistency level. Throws QuorumFailure. */
  async read(command: ReplicaCommand): Promise<Uint8Array> {
    this.require(command);
    const { found, set, options } = command;
    const { self } = this.#context.port.topology;
    const need = this.#requireReach(command);
    // Cursors and random results differ between replicas, so such commands read only one replica.
    const isOfOne = found.command.cursor !== undefined || found.command.dynomite?.isRandom;
    if (options.level === "DC_ONE" || isOfOne) {
      return inProtocol(await this.#readOne(command), command);
    }
    // Ask this node first, so that its reply is used if no two replicas agree.
    const others = set.local.filter((member) => member !== self);
    const order = set.local.includes(self) ? [self, ...others] : others;
    const replies = order.map((member) => this.#ask(member, command));
    this.#repair.consider(command, order, replies);
    return inProtocol(await agreed(command, replies, need), command);
  }

  /** Runs a write on all replicas, including this node if it is a replica. Throws QuorumFailure. */
  async write(command: ReplicaCommand): Promise<Uint8Array> {
    this.require(command);
    const { found, args, set, options } = command;
    const { port } = this.#context;
    const { self } = port.topology;
    const need = this.#requireReach(command);
    const isHere = set.local.includes(self) && port.isUp(self);
    const runsHere = isHere && (!port.isFenced || isBlind(found, args));
    const ours = set.local.filter((member) => member !== self && !this.#isDynomite(member));
    if (runsHere && !isBlind(found, args)) await this.#readAmong(ours, command);
    const { own, asked } = await this.#order.run(command.keys, async () => {
      const ran = runsHere ? this.#run(command) : undefined;
      const own = ran instanceof Promise ? await ran : ran;
      return { own, asked: this.#sendAll(command, ours, own) };
    });
    if (options.level === "DC_ONE" && own !== undefined) {
      for (const one of asked) one.catch(() => {});
      return inProtocol(own.result, command);
    }
    return inProtocol(await agreed(command, asked, need), command);
  }

  /**
   * Sends a write to all other replicas. Returns the replies of the replicas in this datacenter,
   * starting with the local reply.
   */
  #sendAll(
    command: ReplicaCommand,
    ours: readonly Member[],
    own: Run<Uint8Array> | undefined,
  ): Promise<Uint8Array>[] {
    const asked = command.set.local
      .filter((member) => this.#isDynomite(member))
      .map((member) => this.#send(member, command, false));
    if (own !== undefined)
      asked.unshift(Promise.resolve(own.result), ...this.#give(ours, own, command));
    this.#spread(command, own);
    return asked;
  }

  /**
   * Returns the number of replicas that the consistency level requires. Throws QuorumFailure if
   * fewer are reachable.
   */
  #requireReach({ set, options }: ReplicaCommand): number {
    const { port } = this.#context;
    const { local } = set;
    const need = neededReplicas(options.level, local.length);
    const reached = local.filter((member) => this.#isReached(member));
    if (reached.length >= need) return need;
    throw new QuorumFailure(
      reached.includes(port.topology.self) ? 1 : 0,
      need,
      local.length,
      false,
    );
  }

  async #readOne(command: ReplicaCommand): Promise<Uint8Array> {
    const { self } = this.#context.port.topology;
    const distance = (member: Member): number =>
      member === self ? 0 : member.rack === self.rack ? 1 : 2;
    const order = [...command.set.local].sort((one, other) => distance(one) - distance(other));
    let last: unknown;
    for (const member of order) {
      try {
        return await this.#ask(member, command);
      } catch (error) {
        last = error;
      }
    }
    throw last;
  }

  /** Sends a read to one replica and returns its reply. Rejects if the replica does not reply. */
  async #ask(member: Member, command: ReplicaCommand): Promise<Uint8Array> {
    const { port, runtime } = this.#context;
    const { args, deadline } = command;
    const options = { ...command.options, protocol: 2, level: "DC_ONE" } as const;
    if (this.#isDynomite(member)) return this.#send(member, command, false);
    if (member === port.topology.self) {
      if (port.isFenced) throw new RingletError("NOT_HERE", "this node is still copying its data");
      return this.#own.read({ ...command, options });
    }
    const left = Math.max(0, deadline - runtime.monotonic());
    return port.request(
      member,
      REQUEST_KIND.execute,
      encodeExecute({ kind: "read", options, args }),
      left,
    );
  }

  #send(member: Member, { found, args, deadline }: ReplicaCommand, isForwarded: boolean) {
    return this.#context.port.sendDnode(member, args, isForwarded, deadline, found.writes);
  }

  /**
   * Sends a command's effects to other Ringlet replicas. Returns one promise per replica, which
   * resolves to the command's reply once that replica has acknowledged the write. If a replica has
   * a newer value, a blind write is run again, so that all replicas receive it with a newer stamp.
   */
  #give(members: readonly Member[], own: Run<Uint8Array>, command: ReplicaCommand) {
    const { found, args } = command;
    let again: Promise<Run<Uint8Array>> | undefined;
    const giveAgain = async (member: Member): Promise<Run<Uint8Array>> => {
      const newer = await this.#run(command);
      for (const other of members) {
        if (other !== member) void this.#giveTo(other, newer, command);
      }
      return newer;
    };
    const give = async (member: Member): Promise<Uint8Array> => {
      let outcome = await this.#giveTo(member, own, command);
      if (outcome === "stale" && isBlind(found, args)) {
        again ??= giveAgain(member);
        outcome = await this.#giveTo(member, await again, command);
      }
      if (outcome === "ok") return own.result;
      throw new RingletError("LINK_LOST", "a replica has not acknowledged the write");
    };
    return members.map(give);
  }

  async #giveTo(
    member: Member,
    { effects }: Run<Uint8Array>,
    { deadline }: ReplicaCommand,
  ): Promise<"ok" | "stale" | "failed"> {
    const frames = effects.length === 0 ? [] : framesOf(effects, false);
    const outcomes = await Promise.all(
      frames.map((frame) => this.#own.send([member], frame, 1, { deadline })),
    );
    if (outcomes.every(({ ok }) => ok)) return "ok";
    return outcomes.some(({ stale }) => stale) ? "stale" : "failed";
  }

  /** Updates the local copy with the newest values that the other Ringlet replicas hold. */
  async #readAmong(members: readonly Member[], { keys, deadline }: ReplicaCommand): Promise<void> {
    const { port } = this.#context;
    const among = members.filter((member) => port.isUp(member));
    if (among.length === 0) return;
    const quorumOptions = { deadline, among };
    await Promise.all(
      keys.map((key) => this.#own.readAround({ database: 0, key }, among.length, quorumOptions)),
    );
  }

  #run(command: ReplicaCommand): Run<Uint8Array> | Promise<Run<Uint8Array>> {
    return this.#own.write({
      ...command,
      options: { ...command.options, protocol: 2 },
    });
  }

  /**
   * Sends a write to one node in each remote datacenter, which relays it to the other racks there.
   * Does not wait for responses.
   */
  #spread(command: ReplicaCommand, own: Run<Uint8Array> | undefined): void {
    for (const replicas of command.set.remote) {
      const reached = replicas.filter((member) => this.#isReached(member));
      // A Dynomite node relays to every rack that it has dialled, but a Ringlet node relays only to
      // Ringlet members.
      const ofC = reached.filter((member) => this.#isDynomite(member));
      const isMixed = ofC.length < reached.length && own !== undefined;
      const { port } = this.#context;
      const isToEach =
        isMixed ||
        this.#isLostBehind(command) ||
        ofC.some((member) => port.spreadsNothing?.(member) === true);
      if (ofC.length > 0 && isToEach) this.#giveEach(reached, command, own);
      else if (ofC.length > 0) void this.#forward(ofC, command);
      else if (reached[0] !== undefined && own !== undefined && own.effects.length > 0) {
        for (const frame of framesOf(own.effects, true))
          void this.#own.send([reached[0]], frame, 0, {});
      }
    }
  }

  /** Returns true if a command is so large that a Dynomite node would lose it while relaying it. */
  #isLostBehind({ args }: ReplicaCommand): boolean {
    const bytes = args.reduce((sum, { length }) => sum + length, 0);
    return bytes > this.#context.port.maxRelayedBytes;
  }

  /**
   * Sends a write directly to every replica in a remote datacenter, so that none has to relay it.
   */
  #giveEach(
    replicas: readonly Member[],
    command: ReplicaCommand,
    own: Run<Uint8Array> | undefined,
  ): void {
    this.give({ local: replicas, remote: [] }, command.args, command.deadline);
    const ours = replicas.filter((member) => !this.#isDynomite(member));
    for (const frame of framesOf(own?.effects ?? [], false)) {
      if (ours.length > 0) void this.#own.send(ours, frame, 0, {});
    }
  }

  /**
   * Asks the first Dynomite node that accepts a write to relay it. If a node may already have run
   * the write, the next node is tried only if running the write twice is harmless.
   */
  async #forward(members: readonly Member[], command: ReplicaCommand): Promise<void> {
    const { found, args } = command;
    for (const member of members) {
      try {
        await this.#send(member, command, true);
        return;
      } catch (error) {
        const code = error instanceof RingletError ? error.code : "";
        const isHarmless = isBlind(found, args) || isRemoval(found);
        if (code !== "LINK_DOWN" && !(code === "LINK_LOST" && isHarmless)) return;
      }
    }
  }

  /** Sends a command to the Dynomite replicas in `local` and ignores their replies. */
  give({ local }: ReplicaSet, args: readonly Uint8Array[], deadline: number): void {
    const { port } = this.#context;
    for (const member of local) {
      if (this.#isDynomite(member)) port.sendDnode(member, args, false, deadline).catch(() => {});
    }
  }

  #isDynomite(member: Member): boolean {
    return this.#context.port.dnode(member) !== undefined;
  }

  #isReached(member: Member): boolean {
    const { port } = this.#context;
    return port.isUp(member) || port.dnode(member) === "up";
  }
}
