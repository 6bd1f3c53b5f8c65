// Generates the command metadata for the kernel, and for code that does not import the command
// table, from the definitions (rows) in src/commands/ and src/server/commands/. An invalid
// row fails the build.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, win32 } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { checkRows, functionOf } from "./command-checks.mjs";
import { FINDERS_FILE, KEY_RULES_FILE, keyRulesText } from "./key-rules.mjs";
import { mustApply } from "./must-match.mjs";
import { REPLIES_FILE, repliesText } from "./reply-types.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));

/** The generated files. None of them is tracked in git. */
export const KERNEL_FILE = "assembly/kernel/generated/commands.ts";
export const HOST_FILE = "src/base/generated/commands.ts";
export const STORE_FILE = "src/commands/generated/commands.ts";

/** The commands that operate on keys, with one folder per family and one file per command. */
const FAMILIES = "src/commands";
const SESSION_COMMANDS = "src/server/commands";

const NUMBERS_FILE = "src/base/command-numbers.ts";

/** The sources that define the rows or are needed to load them. */
export const COMMAND_SOURCES = [
  FAMILIES,
  SESSION_COMMANDS,
  "src/server/session-commands.ts",
  NUMBERS_FILE,
  FINDERS_FILE,
];

export async function makeCommands() {
  // A checkout that was built as release 0.2.0 has a generated file here, which no longer compiles.
  rmSync(join(root, "src/store/generated"), { recursive: true, force: true });
  const files = readdirSync(join(root, FAMILIES), { recursive: true })
    .map((file) => file.replaceAll("\\", "/"))
    .filter((file) => file.includes("/") && file.endsWith(".ts") && !file.startsWith("generated/"))
    .sort();
  const { sessionCommands, serverOnlyCommands, COMMAND_NUMBERS, finders, ...modules } =
    await loadRows(files);
  const found = files.flatMap((file, i) =>
    Object.entries(modules[`file${i}`])
      .filter(([, value]) => isCommand(value))
      .map(([exported, row]) => ({ file, exported, row })),
  );
  const commands = found.map(({ row }) => row);
  checkRows({ commands, sessionCommands, serverOnlyCommands });
  const ofKernel = numbered([...commands, ...sessionCommands], COMMAND_NUMBERS);
  writeIfChanged(KERNEL_FILE, kernelText(ofKernel));
  writeIfChanged(HOST_FILE, hostText(ofKernel, commands, sessionCommands, serverOnlyCommands));
  writeIfChanged(STORE_FILE, storeText(found));
  writeIfChanged(KEY_RULES_FILE, keyRulesText([...commands, ...sessionCommands], finders));
  const sessionFiles = readdirSync(join(root, SESSION_COMMANDS), { recursive: true });
  const ofSessions = sessionFiles.flatMap((file) => {
    const row = sessionCommands.find(({ name }) => basename(file) === `${name}.ts`);
    return row === undefined
      ? []
      : [{ path: join(SESSION_COMMANDS, file), exported: row.name, row }];
  });
  const exportedRows = found.map((each) => ({ ...each, path: join(FAMILIES, each.file) }));
  const sourceOf = (path) => readFileSync(join(root, path), "utf8");
  const names = [...commands, ...sessionCommands.filter((row) => !row.ofConnection)].map(
    ({ name }) => name,
  );
  writeIfChanged(REPLIES_FILE, repliesText([...exportedRows, ...ofSessions], names, sourceOf));
}

/** Returns true unless an import specifier is a path. `win32` also accepts POSIX paths. */
export const isPackage = (specifier) => !specifier.startsWith(".") && !win32.isAbsolute(specifier);

const isCommand = (value) =>
  typeof value === "object" &&
  value !== null &&
  typeof value.run === "function" &&
  "arity" in value;

/**
 * Loads the rows from the current sources: the exports of each command file, and the other command
 * tables.
 */
async function loadRows(files) {
  const { rolldown } = await import("rolldown");
  const [entry, stub] = ["\0rows", "\0generated"];
  const build = await rolldown({
    input: entry,
    platform: "node",
    external: (specifier) => specifier !== entry && isPackage(specifier),
    plugins: [
      {
        // The generated files may not exist yet, and no row depends on them.
        name: "stub-generated-files",
        resolveId: (specifier) => (specifier.endsWith("generated/commands.ts") ? stub : undefined),
        load: (id) =>
          id === stub
            ? `export const ${["found", ...HOST_LISTS].map((name) => `${name} = []`).join(", ")};`
            : undefined,
      },
      {
        name: "rows",
        resolveId: (specifier) => (specifier === entry ? entry : undefined),
        load: (id) => {
          if (id !== entry) return undefined;
          const path = (file) => JSON.stringify(join(root, file));
          return [
            ...files.map((file, i) => `export * as file${i} from ${path(`${FAMILIES}/${file}`)};`),
            `export { serverOnlyCommands } from ${path(`${FAMILIES}/server-only/index.ts`)};`,
            `export { sessionCommands } from ${path("src/server/session-commands.ts")};`,
            `export { COMMAND_NUMBERS } from ${path(NUMBERS_FILE)};`,
            `export * as finders from ${path(FINDERS_FILE)};`,
          ].join("\n");
        },
      },
    ].map(mustApply),
  });
  const file = join(root, `build/commands.${process.pid}.mjs`);
  try {
    await build.write({ file, format: "esm" });
    return await import(pathToFileURL(file).href);
  } finally {
    await build.close();
    rmSync(file, { force: true });
  }
}

const hasOneKey = ({ keys }) => keys.first === 1 && keys.last === 1;

/**
 * Returns the kernel's commands in the order of their numbers, which start at 1. The commands that
 * a ring's quorum slots coordinate come first, because their numbers must fit in 5 bits of a slot.
 * Shortcuts come last, because members of different releases exchange the other numbers, which
 * `pinned` lists. Those that a ring's kernel lacks follow the others, so their numbers may have
 * another meaning in a ring. Among shortcuts, single-key commands come first.
 */
export function numbered(rows, pinned) {
  const all = rows.filter((row) => row.kernel !== undefined);
  const coordinated = all.filter(isCoordinated);
  if (coordinated.length > 31)
    throw new Error("commands: a ring slot can store only 31 kernel commands");
  // The higher numbers are those of src/base/run-commands.ts.
  if (all.filter(isInRing).length > 121)
    throw new Error("commands: a ring's kernel has only 121 numbers. Set kernel.outsideRing");
  // A number is one byte, and assembly/kernel/rules.ts has 128 rules for these shortcuts.
  if (all.filter(isOutsideRing).length > 128)
    throw new Error("commands: only 128 shortcuts can have kernel.outsideRing");
  const names = Object.values(pinned);
  const byNumber = (some) => some.toSorted((a, b) => names.indexOf(a.name) - names.indexOf(b.name));
  const byKeys = (some) => [...some.filter(hasOneKey), ...some.filter((row) => !hasOneKey(row))];
  const ordered = [
    ...byNumber(coordinated),
    ...byNumber(all.filter(isAtExecutor)),
    ...byKeys(all.filter(isShortcut).filter(isInRing)),
    ...byKeys(all.filter(isOutsideRing)),
  ];
  const moved = ordered.findIndex(
    (row, i) => isInRing(row) && pinned[i + 1] !== (isShortcut(row) ? undefined : row.name),
  );
  if (moved === -1) return ordered;
  throw new Error(
    `commands: ${ordered[moved].name} would get the number ${moved + 1}, which it does not have in ${NUMBERS_FILE}. Members of other releases rely on those numbers. A new fast path must be a shortcut`,
  );
}

const isAtExecutor = ({ kernel }) => kernel.atExecutor;
const isShortcut = ({ kernel }) => kernel.isShortcut;
const isOutsideRing = ({ kernel }) => kernel.outsideRing;
const isInRing = (row) => !isOutsideRing(row);
const isCoordinated = (row) => !isAtExecutor(row) && !isShortcut(row);

/** Classifies a command for the ring coordinator. Returns one of KINDS. */
function ringKind({ keys, flags, ring = {} }) {
  if (keys.first === 0) return "KEYLESS";
  const writes = flags.includes("write");
  if (ring.leaves === "removed") return "DELETE";
  if (keys.last === -1) return writes ? "WRITE_MANY" : "READ_MANY";
  if (!writes) return "READ";
  return ring.leaves === "replaced" && ring.looks !== true ? "BLIND" : "EFFECT";
}

const KINDS = ["KEYLESS", "READ", "BLIND", "EFFECT", "READ_MANY", "WRITE_MANY", "DELETE"];

function kernelText(rows) {
  const files = new Map();
  for (const { name, kernel } of rows) {
    files.set(kernel.file, [...(files.get(kernel.file) ?? []), functionOf(name)]);
  }
  const coordinated = rows.filter(isCoordinated);
  const others = rows.filter(isAtExecutor);
  const shortcuts = rows.filter(isShortcut).filter(isInRing);
  const outsideRing = rows.filter(isOutsideRing);
  const imports = [...files].sort(([a], [b]) => (a < b ? -1 : 1));
  return `// Generated by tools/commands.mjs from the command definitions. Maps each command name to its
// number, its function, and its kind in a ring.

import { HOST } from "../commands/command";
import { RING } from "../features";

${imports.map(([file, names]) => `import { ${names.join(", ")} } from "../commands/${file}";`).join("\n")}

${rows.map(({ name }, i) => `export const ${constantOf(name)}: u32 = ${i + 1};`).join("\n")}

/** A ring runs the commands with higher numbers at the executor, or locally at DC_ONE. */
export const LAST_COORDINATED: u32 = ${coordinated.length};
/** From this number on, the kernel runs only the common cases of the host's commands. */
export const FIRST_SHORTCUT: u32 = ${rows.findIndex(isShortcut) + 1};
/** From this number on, the shortcuts are missing from the kernel of a ring. */
export const FIRST_OUTSIDE_RING: u32 = ${rows.filter(isInRing).length + 1};

// The command kinds that the ring coordinator distinguishes.
export const KEYLESS: u32 = 0;
export const READ: u32 = 1;
/** A write whose result does not depend on the old value, unless an option makes it conditional. */
export const BLIND: u32 = 2;
/** A write that runs on the executor, which replicates its effect. */
export const EFFECT: u32 = 3;
export const READ_MANY: u32 = 4;
export const WRITE_MANY: u32 = 5;
export const DELETE: u32 = 6;

/** The kind of each command, indexed by command number. */
export const ringKinds: usize = memory.data<u8>([
  ${[0, ...rows.filter(isInRing).map((row) => KINDS.indexOf(ringKind(row)))].join(", ")},
]);

/** Returns true if argv[1] is the command's only key, so that the batch includes its hash. */
// @ts-ignore: decorator
@inline
export function hashed(command: u32): bool {
  return ${conditionFor(rows, (row) => hasOneKey(row) && isInRing(row))} || (!RING && (${conditionFor(rows, (row) => hasOneKey(row) && isOutsideRing(row))}));
}

/**
 * The command names for names.ts, ordered by number. Each entry has a u8 name length, a u8 minimum
 * and a u8 maximum argument count (0 for no limit), and the name.
 */
export const names: usize = memory.data<u8>([${nameBytes(rows.filter(isInRing))}]);
// @ts-ignore: decorator
@lazy
export const namesOutsideRing: usize = memory.data<u8>([${nameBytes(outsideRing)}]);
/** The hash multiplier that gives each name its own slot in the index of names.ts. */
export const NAME_FACTOR: u64 = ${factorFor(rows.map(({ name }) => name))};

/** Runs a command by its number. Returns DONE, HOST, FULL or LARGE. */
// @ts-ignore: decorator
@inline
export function run(command: u32, argv: u32, argc: u32, hash: u32): i32 {
  switch (command) {
${coordinated.map(caseOfRow).join("\n")}
  }
  return runOther(command, argv, argc, hash);
}

/** Runs the remaining commands. Unlike run(), this function is not inlined. */
function runOther(command: u32, argv: u32, argc: u32, hash: u32): i32 {
  switch (command) {
${others.map(caseOfRow).join("\n")}
  }
  return runShortcut(command, argv, argc, hash);
}

function runShortcut(command: u32, argv: u32, argc: u32, hash: u32): i32 {
  switch (command) {
${shortcuts.map(caseOfRow).join("\n")}
  }
  return RING ? HOST : runOutsideRing(command, argv, argc, hash);
}

function runOutsideRing(command: u32, argv: u32, argc: u32, hash: u32): i32 {
  switch (command) {
${outsideRing.map(caseOfRow).join("\n")}
  }
  return HOST;
}
`;
}

const constantOf = (name) => name.toUpperCase().replace(".", "_");

/** Returns a condition for the numbers of the rows that `fits` accepts, with a test for each range. */
function conditionFor(rows, fits) {
  const ranges = [];
  for (const [i, row] of rows.entries()) {
    if (!fits(row)) continue;
    if (i > 0 && fits(rows[i - 1])) ranges.at(-1).count++;
    else ranges.push({ first: i + 1, count: 1 });
  }
  return ranges.map(({ first, count }) => `command - ${first} < ${count}`).join(" || ");
}

const caseOfRow = ({ name }) =>
  `    case ${constantOf(name)}:\n      return ${functionOf(name)}(argv, argc, hash);`;

/** The longest name that names.ts can distinguish, and the number of bits in its index. */
const MAX_NAME = 24;
const INDEX_BITS = 12n;
/**
 * A special maximum argument count: the arguments are key-value pairs, so the count must be odd.
 */
const ODD = 255;

function nameBytes(rows) {
  const bytes = rows.flatMap((row) => {
    const { name, arity, keys, kernel } = row;
    const most = arity > 0 ? arity : keys.step === 2 ? ODD : (kernel.most ?? 0);
    return [name.length, Math.abs(arity), most, ...Buffer.from(name)];
  });
  return [...bytes, 0].join(", ");
}

/** Packs up to eight letters into a little-endian word, as names.ts does. */
const lettersOf = (text) =>
  Buffer.from(text.replaceAll("_", "\x7f").padEnd(8, "\0")).readBigUInt64LE();

function factorFor(names) {
  const words = names.map((name) => {
    if (name.length > MAX_NAME)
      throw new Error(`commands: the name ${name} is longer than ${MAX_NAME} characters`);
    const last = name.length > 8 ? lettersOf(name.slice(-8)) : 0n;
    return lettersOf(name.slice(0, 8)) ^ (last >> 1n);
  });
  for (let factor = 0x9e3779b97f4a7c15n; ; factor = BigInt.asUintN(64, factor * 5n + 2n)) {
    const places = words.map((word) => BigInt.asUintN(64, word * factor) >> (64n - INDEX_BITS));
    if (new Set(places).size === names.length) return `0x${factor.toString(16)}`;
  }
}

/** The lists that HOST_FILE exports, for code that does not import the rows. */
const HOST_LISTS = [
  "KERNEL_COMMANDS",
  "SHORTCUT_COMMANDS",
  "SHORTCUTS_OUTSIDE_RING",
  "READ_COMMANDS",
  "CONNECTION_COMMANDS",
  "ENDLESS_COMMANDS",
  "TRANSACTION_COMMANDS",
  "BLOCKING_COMMANDS",
  "MAYBE_BLOCKING_COMMANDS",
  "NAMED_COMMANDS",
  "SERVER_SUBCOMMANDS",
  "RING_NAMED_COMMANDS",
  "NOT_IN_RING",
  "COMMANDS_ABOUT_SERVERS",
];

function hostText(ofKernel, commands, sessionCommands, serverOnlyCommands) {
  const plain = (row) => row.subcommands === undefined;
  const reads = [
    ...commands.filter((row) => plain(row) && row.flags.includes("readonly")),
    ...sessionCommands.filter(
      (row) =>
        plain(row) &&
        !row.ofConnection &&
        !row.flags.includes("admin") &&
        !row.flags.includes("write") &&
        !row.flags.includes("blocking") &&
        !row.flags.includes("pubsub"),
    ),
  ];
  const all = [...commands, ...sessionCommands, ...serverOnlyCommands];
  // A subcommand is named "<parent> <subcommand>".
  const deep = all.flatMap((row) => [
    row,
    ...(row.subcommands ?? []).map((sub) => ({ ...sub, name: `${row.name} ${sub.name}` })),
  ]);
  const isSub = ({ name }) => name.includes(" ");
  const wayOf = ({ redisServer }) => redisServer?.way;
  const isEndless = (row) => wayOf(row) === "stream" || row.redisServer?.isEndless;
  const namesOf = (rows, fits) => rows.filter(fits).map(({ name }) => name);
  const named = all.filter((row) => wayOf(row) !== undefined);
  const namedInRing = all.filter(
    (row) => wayOf(row) !== undefined || row.redisServer?.isLocalInRing,
  );
  const wayInRing = ({ redisServer: { way = "local", notInRing } }) =>
    notInRing === undefined || notInRing.option !== undefined ? way : "refused";
  const reasons = deep.flatMap(({ name, redisServer: { notInRing, subcommands = {} } = {} }) => [
    ...(notInRing === undefined ? [] : [[name, notInRing.because]]),
    ...Object.entries(subcommands)
      .filter(([, reason]) => reason !== true)
      .map(([sub, reason]) => [`${name} ${sub}`, reason]),
  ]);
  const list = (values) => `[\n${values.map((value) => `  ${JSON.stringify(value)},\n`).join("")}]`;
  return `// Generated by tools/commands.mjs from the command definitions. A subcommand is written as
// "<parent> <subcommand>".

/** The commands that the kernel runs, by number. */
export const KERNEL_COMMANDS = ${list(["", ...ofKernel.map(({ name }) => name)])} as const;

/** The last of KERNEL_COMMANDS, which a ring routes like host commands. */
export const SHORTCUT_COMMANDS: readonly string[] = ${list(namesOf(ofKernel, isShortcut))};

/** The last of SHORTCUT_COMMANDS, which the kernel of a ring lacks. */
export const SHORTCUTS_OUTSIDE_RING: readonly string[] = ${list(namesOf(ofKernel, isOutsideRing))};

/** Read-only commands. */
export const READ_COMMANDS: readonly string[] = ${list(reads.map(({ name }) => name))};

/** Commands that change the state of the connection or the messages that it receives. */
export const CONNECTION_COMMANDS: readonly string[] = ${list(namesOf(deep, (row) => row.ofConnection || (isEndless(row) && !isSub(row))))};

/** Commands that send more than one reply, or none. */
export const ENDLESS_COMMANDS: readonly string[] = ${list(namesOf(all, isEndless))};

/** Commands that start or end a transaction, or end all of a client's state. */
export const TRANSACTION_COMMANDS: readonly string[] = ${list(namesOf(all, (row) => row.group === "transactions" || row.isRunInMulti))};

/** Blocking commands. */
export const BLOCKING_COMMANDS: readonly string[] = ${list(namesOf(all, (row) => wayOf(row) === "blocking"))};

/** Commands that block if the BLOCK option is given. */
export const MAYBE_BLOCKING_COMMANDS: readonly string[] = ${list(namesOf(all, (row) => wayOf(row) === "read"))};

/** Commands that a node does not simply forward to its Redis backend, and how each is handled. */
export const NAMED_COMMANDS = ${list(named.map((row) => [row.name, wayOf(row)]))} as const;

/** Subcommands that go to the backend although the node handles their parent command. */
export const SERVER_SUBCOMMANDS: readonly string[] = ${list(namesOf(deep, (row) => isSub(row) && wayOf(row) === "stream"))};

/** The equivalent of NAMED_COMMANDS for a ring with Redis backends. */
export const RING_NAMED_COMMANDS = ${list(namedInRing.map((row) => [row.name, wayInRing(row)]))} as const;

/** Commands that a ring with Redis backends refuses, each with the reason. */
export const NOT_IN_RING: readonly (readonly [name: string, reason: string])[] = ${list(reasons)};

/** Commands about the backend itself that a node forwards when a Dynomite node sends them. */
export const COMMANDS_ABOUT_SERVERS: readonly string[] = ${list(namesOf(deep, (row) => (sessionCommands.includes(row) ? row.dynomite?.isPassedOn : isSub(row) && row.dynomite?.isPassedOn)))};
`;
}

function storeText(found) {
  const imports = found.map(({ file, exported }) => `import { ${exported} } from "../${file}";`);
  return `// Generated by tools/commands.mjs. Lists the commands that src/commands/ exports.

import type { Command } from "../../store/command.ts";
${imports.join("\n")}

export const found: readonly Command[] = [
${found.map(({ exported }) => `  ${exported},`).join("\n")}
];
`;
}

/**
 * Writes a file only if its contents change, so that its modification time and the outputs built
 * from it stay valid.
 */
function writeIfChanged(file, text) {
  const path = join(root, file);
  if (existsSync(path) && readFileSync(path, "utf8") === text) return;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}
