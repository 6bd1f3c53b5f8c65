/**
 * Simulates applications that reach a group through one of its members, over connections with
 * latency and failures.
 */
import { RingletError } from "../../../src/base/errors.ts";
import { SILENT } from "../../../src/base/logger.ts";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { Settings } from "../../../src/base/settings/settings.ts";
import type { CommandArgument, PushListener } from "../../../src/client/pipelined-client.ts";
import { RemoteGroup } from "../../../src/client/remote-group.ts";
import { encodeFeedMessage, type FeedMessage } from "../../../src/group/observers/messages.ts";
import type { Observer } from "../../../src/group/observers/observer.ts";
import { Observers } from "../../../src/group/observers/observers.ts";
import type { GroupNode, GroupWorld } from "../../../src/sim/group/group-world.ts";
import type { SimProcess } from "../../../src/sim/process.ts";

/** The network latency, in ms. */
const WAY_MS = 5;

/** An application that is not a member. */
export class RemoteProgram {
  readonly group: RemoteGroup;
  readonly process: SimProcess;
  /** The types of all messages received from members. */
  readonly told: FeedMessage["type"][] = [];
  /** If false, the application does not read incoming messages. */
  isReading = true;
  /** The member that it connects to next. */
  member: GroupNode;
  #connection: TestConnection | undefined;

  constructor(
    world: GroupWorld,
    name: string,
    member: GroupNode,
    settings: Partial<SettingValues>,
  ) {
    this.member = member;
    this.process = world.world.process(name);
    this.group = new RemoteGroup({
      runtime: this.process,
      connect: () => {
        this.#connection = new TestConnection(this, this.member, new Settings(settings));
        return this.#connection;
      },
    });
  }

  /** Resumes reading. */
  readOn(): void {
    this.isReading = true;
    this.#connection?.drained();
  }

  /** Drops the connection, including the messages in flight. */
  cut(): void {
    this.#connection?.lose();
  }
}

/** Stands in for the listener between an application and the observers of a member's group. */
class TestConnection {
  readonly #program: RemoteProgram;
  readonly #member: GroupNode;
  readonly #settings: Settings;
  readonly #observers = new Map<CommandArgument, Observer>();
  #listener: PushListener | undefined;
  /** The messages in flight. */
  readonly #toMember: (() => void)[] = [];
  readonly #toProgram: (() => void)[] = [];
  #isLost = false;

  constructor(program: RemoteProgram, member: GroupNode, settings: Settings) {
    this.#program = program;
    this.#member = member;
    this.#settings = settings;
    member.gone.then(() => this.lose());
    if (!member.isUp) program.process.after(0, () => this.lose());
  }

  listen(_topic: string, listener: PushListener | undefined): void {
    this.#listener = listener;
  }

  send(words: readonly CommandArgument[]): void {
    const { process } = this.#member;
    if (process !== undefined)
      this.#carry(process, this.#toMember, () => this.#run(words.slice(2)));
  }

  /** Runs `task` at the other end, after everything that was sent there earlier. */
  #carry(to: SimProcess, way: (() => void)[], task: () => void): void {
    way.push(task);
    to.after(WAY_MS, () => {
      const next = way.shift();
      if (!this.#isLost) next?.();
    });
  }

  lose(): void {
    if (this.#isLost) return;
    this.#isLost = true;
    for (const observer of this.#observers.values()) observer.leave();
    this.#listener?.ended(new RingletError("CLOSED", "the connection is lost"));
  }

  drained(): void {
    for (const observer of this.#observers.values()) observer.goOn();
  }

  #run([action, name, ...rest]: readonly CommandArgument[]): void {
    const numbers = rest.map(Number);
    switch (action) {
      case "FOLLOW":
        this.#follow(name!, rest);
        return;
      case "READ":
        this.#observers.get(name!)!.read(numbers[0]!);
        return;
      case "PROPOSE": {
        const [session, since, first, ...commands] = rest;
        const list = commands as unknown as readonly Uint8Array[];
        this.#observers.get(name!)!.propose(session as bigint, Number(since), Number(first), list);
        return;
      }
      case "LEAVE":
        this.#observers.get(name!)?.leave();
    }
  }

  #follow(name: CommandArgument, rest: readonly CommandArgument[]): void {
    const [number, kind, type, origin, index, term] = rest;
    const program = this.#program;
    const sink = {
      get isReady() {
        return program.isReading;
      },
      send: (message: FeedMessage) => this.#push(Number(number), message),
    };
    const at = { index: Number(index), term: Number(term) };
    const from = origin === undefined ? undefined : { origin: String(origin), at };
    const wanted = { name: String(name), kind: String(kind), type: String(type) };
    this.#observers.set(
      name,
      observersOf(this.#member, this.#settings).join({ wanted, mayMake: true, from, sink }),
    );
  }

  #push(number: number, message: FeedMessage): void {
    const bytes = encodeFeedMessage(message).slice();
    this.#carry(this.#program.process, this.#toProgram, () => {
      this.#program.told.push(message.type);
      this.#listener?.pushed([
        { type: "integer", value: number },
        { type: "bulk", bytes },
      ]);
    });
  }
}

const GUESTS = new WeakMap<object, Observers>();

function observersOf({ group, process }: GroupNode, settings: Settings): Observers {
  let observers = GUESTS.get(group!);
  if (observers === undefined) {
    observers = new Observers({ group: group!, runtime: process!, settings, log: SILENT });
    GUESTS.set(group!, observers);
  }
  return observers;
}
