/** What a request begins with, up to its first argument: the count of arguments, and the name. The next request often begins the same. */

/** Bytes of a head whose name has nine letters. The shortest one has 11. */
const MAX_BYTES = 20;

export class RequestHead<Command> {
  /** Bytes of it; 0: none is kept. */
  length = 0;
  argc = 0;
  command: Command | undefined;
  /** Its bytes, four at a time: the first eight, and the last twelve, or all where there are fewer. */
  readonly #words = new Int32Array(5);

  /** Keeps the head that lies at `at`, unless it is long. */
  keep(view: DataView, at: number, length: number, argc: number, command: Command): void {
    if (length > MAX_BYTES) return;
    const words = this.#words;
    const end = at + length;
    words[0] = view.getInt32(at, true);
    words[1] = view.getInt32(at + 4, true);
    words[2] = view.getInt32(Math.max(at, end - 12), true);
    words[3] = view.getInt32(end - 8, true);
    words[4] = view.getInt32(end - 4, true);
    this.length = length;
    this.argc = argc;
    this.command = command;
  }

  /** Whether it lies at `at`, where there are so many bytes as it has. A loop over them is slower. */
  isAt(view: DataView, at: number): boolean {
    const words = this.#words;
    const end = at + this.length;
    return (
      words[0] === view.getInt32(at, true) &&
      words[1] === view.getInt32(at + 4, true) &&
      words[2] === view.getInt32(Math.max(at, end - 12), true) &&
      words[3] === view.getInt32(end - 8, true) &&
      words[4] === view.getInt32(end - 4, true)
    );
  }
}
