/** One user's browser, with two tabs of an application that writes to an offline page. */
import { RingletError } from "../../../src/base/errors.ts";
import { latin1 } from "../../../src/base/latin1.ts";
import { openOfflinePage } from "../../../src/offline/page.ts";
import type { OfflinePage, RejectedWrite } from "../../../src/offline/page-api.ts";
import { readPageOptions } from "../../../src/offline/page-options.ts";
import { CLIENT_PORT } from "../../../src/sim/places.ts";
import { type SimProcess, START_MS } from "../../../src/sim/process.ts";
import type { Random } from "../../../src/sim/random.ts";
import { ForwardingStream } from "../../../src/transport/forwarding-stream.ts";
import type { ByteStream, StreamHandler } from "../../../src/transport/stream.ts";
import { SimBrowser } from "../browser.ts";
import { journalOf } from "../checkers/offline/room.ts";
import { unsignedTicket } from "../unsigned-tickets.ts";
import { drawWrite, NOTICES, privateRoom, ROOMS, type Scene, SHARED_ROOMS } from "./scene.ts";
import { readRoom } from "./workload.ts";

export interface Tab {
  readonly process: SimProcess;
  readonly openedMs: number;
  /** Undefined until the page is open. */
  page?: OfflinePage;
}

const TABS = 2;
const DIAL_MS = 5000;
/** The errors with which a page may refuse a call during a run. */
const REFUSALS = /^(STORE_FULL|STORE_DELETED|CLOSED)$/;

export class Device {
  /** The ticket's subject, and the host in the network. */
  readonly name: string;
  readonly browser: SimBrowser;
  readonly tabs: Tab[] = [];
  /** While this is above 0, the application gets only expired tickets. */
  ticketOutages = 0;
  /** The lifetime of new tickets, in ms. */
  ticketMs: number;
  readonly #scene: Scene;
  readonly #random: Random;
  /** The rooms that the ticket may read. */
  readonly #readable: readonly string[];
  /** The rooms that the page holds. */
  readonly #rooms: readonly string[];
  #clockErrorMs = 0;
  #opened = 0;

  /** `extraRoom` is a prefix that the page asks for, although its ticket cannot read it. */
  constructor(scene: Scene, name: string, extraRoom?: string) {
    this.name = name;
    this.#scene = scene;
    this.#random = scene.world.random.fork(`device ${name}`);
    this.browser = new SimBrowser(scene.world, name);
    this.browser.maxDelayMs = this.#random.pick([1, 10, 50]);
    this.browser.messageLoss = this.#random.pick([0, 0, 0.2]);
    this.#readable = [...SHARED_ROOMS, NOTICES, privateRoom(name)];
    this.#rooms = extraRoom === undefined ? this.#readable : [extraRoom];
    this.ticketMs = this.#random.pick([1500, 5000, 3_600_000]);
  }

  /** True if every tab is online, and has no pending writes. */
  get isSynced(): boolean {
    return this.tabs.every(({ page }) => page?.state === "online" && page.pending === 0);
  }

  get description(): string {
    const states = this.tabs.map(({ page }) => `${page?.state} ${page?.pending} ${page?.error}`);
    return `${this.name}: ${states.join("; ")}`;
  }

  ticket(): string {
    const patterns = (rooms: readonly string[]) => rooms.map((room) => `${room}*`);
    const writable = this.#readable.filter((room) => room !== NOTICES);
    const grant = { read: patterns(this.#readable), write: patterns(writable) };
    const lifeMs = this.ticketOutages > 0 ? -1000 : this.ticketMs;
    const now = START_MS + Math.floor(this.#scene.world.nowMs);
    return unsignedTicket(this.name, grant, now + lifeMs);
  }

  start(): void {
    for (let slot = 0; slot < TABS; slot++) this.open(slot);
  }

  /** Sets the clock of all tabs to the correct time plus `errorMs`. */
  setClock(errorMs: number): void {
    const { nowMs } = this.#scene.world;
    for (const { process } of this.tabs) process.clock.jump(nowMs, errorMs - this.#clockErrorMs);
    this.#clockErrorMs = errorMs;
  }

  /** Kills the tab in a slot, and opens a new one. */
  open(slot: number): void {
    const { world, cluster, codec, loadTypes } = this.#scene;
    this.tabs[slot]?.process.kill();
    const process = world.process(`${this.name}/${++this.#opened}`);
    process.clock.jump(world.nowMs, this.#clockErrorMs);
    const tab: Tab = { process, openedMs: world.nowMs };
    this.tabs[slot] = tab;
    const transport = cluster.network.transport(process, this.name);
    const dial = async (address: string) => {
      const peer = { host: new URL(address).hostname, port: CLIENT_PORT };
      return new TappedStream(await transport.dial(peer, DIAL_MS), (text) => this.#received(text));
    };
    const options = readPageOptions({
      connect: this.#random.shuffled(cluster.nodes).map(({ host }) => `ws://${host}`),
      prefixes: this.#rooms,
      name: "ringlet",
      password: () => this.ticket(),
    });
    const reopen = () => process.after(this.#random.between(0, 1000), () => this.open(slot));
    const platform = { ...this.browser.open(process), codec, kernel: loadTypes(), dial };
    openOfflinePage(platform, options).then(
      (page) => {
        tab.page = page;
        page.onRejected((write) => this.#rejected(tab, write));
        page.onState((state) => void (state === "failed" && reopen()));
        page.onChange(([key]) => {
          if (this.#random.chance(0.2)) this.#look(tab, key!.slice(0, key!.indexOf(":") + 1));
        });
        if (page.state === "failed") reopen();
        else this.#look(tab, this.#random.pick(this.#rooms));
      },
      (error) => {
        this.#refused(error);
        reopen();
      },
    );
  }

  /** Makes `count` writes at once in a random tab. */
  write(count: number): void {
    const { world } = this.#scene;
    const random = this.#random;
    const tab = random.pick(this.tabs);
    const { page, process } = tab;
    if (page === undefined || !process.isAlive || process.isPaused) return;
    const pickRoom = () =>
      random.chance(0.05) ? NOTICES : random.pick([...SHARED_ROOMS, privateRoom(this.name)]);
    for (let i = 0; i < count; i++) {
      const rooms = [...new Set(random.chance(0.2) ? [pickRoom(), pickRoom()] : [pickRoom()])];
      const isForbidden = rooms.includes(NOTICES);
      const facts = { author: this.name, tab: process.name, rooms, isForbidden };
      const write = drawWrite(this.#scene, random, facts);
      const { commands } = write;
      const call = commands.length === 1 ? page.execute(commands[0]!) : page.transaction(commands);
      call.then(
        () => {
          write.call = { isAccepted: true, atMs: world.nowMs };
        },
        (error) => {
          write.call = { isAccepted: false, atMs: world.nowMs };
          this.#refused(error);
        },
      );
      if (i === count - 1 && random.chance(0.3)) this.#look(tab, rooms[0]!);
    }
  }

  /** Records the contents of all rooms in all tabs, after the run has healed. */
  lookFinally(): void {
    for (const tab of this.tabs) for (const room of this.#rooms) this.#look(tab, room, true);
  }

  #look({ page, process, openedMs }: Tab, room: string, isFinal = false): void {
    if (page === undefined || page.state === "failed" || page.state === "closed") return;
    const { history, world } = this.#scene;
    const reads = readRoom(room);
    let step = reads.next();
    while (!step.done) step = reads.next(page.read(step.value, { as: "text" }));
    const when = { openedMs, atMs: world.nowMs, lastWrite: history.writes.length - 1, isFinal };
    history.looks.push({
      author: this.name,
      tab: process.name,
      room,
      contents: step.value,
      ...when,
    });
  }

  #rejected({ page, process }: Tab, rejection: RejectedWrite): void {
    const { history, world } = this.#scene;
    const { commands, error, succeeded } = rejection;
    const write = commands.length === 0 ? undefined : Number(commands[0]![2]);
    const { code } = error;
    history.reports.push({ author: this.name, write, code, succeeded, atMs: world.nowMs });
    world.sometimes.hit(`a write is rejected with ${code}`);
    process.after(this.#random.between(0, 2000), () => {
      page!.dismiss(rejection).catch((failure) => this.#refused(failure));
    });
  }

  #refused(error: unknown): void {
    const { world, problems } = this.#scene;
    if (error instanceof RingletError && REFUSALS.test(error.code)) {
      world.sometimes.hit(`a call is refused with ${error.code}`);
      return;
    }
    const text = `a call of ${this.name} failed: ${error instanceof Error ? error.stack : error}`;
    problems.push({ checker: "errors", text, operations: [] });
  }

  #received(text: string): void {
    const { history, world } = this.#scene;
    for (const room of ROOMS) {
      if (this.#readable.includes(room) || !text.includes(`\n${journalOf(room)}`)) continue;
      history.leaks.add(`${this.name} has received ${journalOf(room)}`);
    }
    for (const [mark, situation] of MARKS) if (text.includes(mark)) world.sometimes.hit(situation);
  }
}

/** Texts from the server that show a situation. */
const MARKS = [
  ["\r\nkeys\r\n", "a commit arrives in parts"],
  ["\r\nresync\r\n", "the server asks for a resync"],
  ["-OOM ", "a write waits for memory"],
  ["-TRYAGAIN write", "a write arrives before its turn"],
  ["-NOPERM ", "a prefix is refused"],
  ["has expired", "a ticket has expired"],
] as const;

/** The length of the text that is shown again with the next chunk. It exceeds any key's name. */
const OVERLAP = 32;

/** Shows everything that a stream receives to a listener. */
class TappedStream extends ForwardingStream {
  readonly #listener: (text: string) => void;

  constructor(stream: ByteStream, listener: (text: string) => void) {
    super(stream);
    this.#listener = listener;
  }

  override start(handler: StreamHandler): void {
    let text = "";
    this.inner.start({
      received: (bytes) => {
        text = text.slice(-OVERLAP) + latin1(bytes);
        this.#listener(text);
        handler.received(bytes);
      },
      ended: () => handler.ended(),
      drained: () => handler.drained(),
      closed: (error) => handler.closed(error),
    });
  }
}
