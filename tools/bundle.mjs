// Bundles the compiled modules into a few files. Otherwise Node.js would have to resolve, read and
// compile about a thousand modules, which takes longer than the rest of a node's startup.
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { builtinModules, createRequire } from "node:module";
import { dirname, isAbsolute, join, posix, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { build, rolldown } from "rolldown";
import { esmExternalRequirePlugin } from "rolldown/plugins";
import { playgroundPage } from "./bundle-console.mjs";
import { inlineLayouts } from "./layouts.mjs";
import { mustApply, mustReplace, requireMatch } from "./must-match.mjs";
import { noticesOf } from "./notices.mjs";

const dist = fileURLToPath(new URL("../dist/", import.meta.url));

/**
 * The entry points that package.json exports, by file name in dist/lib/. Code that several entry
 * points use goes into shared chunks, so that each class exists only once.
 */
const EXPORTS = {
  node: "runtime/node/exports",
  "node-codec": "runtime/node/codec",
  "deno-codec": "runtime/deno/codec",
  "bun-codec": "runtime/bun/codec",
  workers: "runtime/workers/exports",
  "workers-codec": "runtime/workers/codec",
  "workers-nodes": "runtime/workers/member-exports",
  "workers-standalone": "runtime/workers/standalone-exports",
  "workers-search": "runtime/workers/search",
  "workers-search-languages": "runtime/workers/search-languages",
  "edge-light": "runtime/edge-light/exports",
  "edge-light-codec": "runtime/edge-light/codec",
  web: "runtime/web/exports",
  "web-codec": "runtime/web/codec",
  collections: "collections/collections",
  adapters: "adapters/adapters",
  "node-adapters": "adapters/node-adapters",
  query: "adapters/query",
  // ringlet/testing loads these two with require().
  "testing-nodes": "testing/test-nodes",
  "testing-commands": "runtime/node/all-commands",
};

/**
 * Modules that get their own file, so that bundlers for Workers and browsers can drop them along
 * with their exclusive imports. Bundlers retain the load-time code of every module in a file that
 * is used.
 */
const APART = {
  "workers-alone": "runtime/workers/standalone-object",
  "workers-member": "runtime/workers/member",
  "workers-regions": "runtime/workers/regions/regional-object",
  machines: "node-lifecycle/groups",
  msgpack: "collections/codec/msgpack",
};

/** The module that ringlet/replica shares with the client, so that both have one RingletError. */
const SHARED_WITH_REPLICA = { errors: "base/errors" };

/**
 * Modules that the CLI loads at startup, and the library only on first use. Without a file of their
 * own they would be part of the CLI's entry point.
 */
const SHARED_WITH_CLI = {
  "info-fields": "base/info-fields",
  "listener-extension": "runtime/node/net/listener-extension",
};

/** The module that prints --help. It is bundled separately, with the descriptions of the settings. */
const HELP = "cli/arguments/help";

/** The entry point of the thread that answers health checks. It shares no chunk, to stay small. */
const PROBE_THREAD = { "probe-thread": "cli/probes/thread" };

/** The package that the CLI loads lazily, because most nodes read no YAML file. */
const LATE = "yaml";

/** The id suffix of the CLI's copies of library modules. See loadLate(). */
const COPY = "?command";

/** The id prefix of the virtual modules that hold WebAssembly. */
const WASM_PREFIX = "\0wasm:";

/**
 * Builds dist/lib/ and the CLI from the compiler's output. The code is not minified and has no
 * source maps, which would be twice its size. Stack traces show the original function names.
 * `isServerOnly` omits the entry points that are bundled separately, and deletes their old files.
 */
export async function joinModules({ isServerOnly }) {
  // The CLI shares the library's chunks, which omit the --help texts.
  const help = await joined({ help: HELP }, [], []);
  const chunks = [...(await bundleLibrary()), ...help, ...(await joined(PROBE_THREAD, [], []))];
  if (!isServerOnly) chunks.push(...(await separateBundles(chunks)));
  const codes = chunks.map((chunk) => chunk.code);
  const patterns = [...Object.values(OPTIONAL).map(importOf), BARE_IMPORT];
  for (const pattern of patterns) requireMatch(codes, pattern);
  // Write shared chunks before entry points, so that an entry point never imports a missing file.
  for (const chunk of [...chunks].sort((a, b) => a.isEntry - b.isEntry)) {
    writeWhole(chunk.fileName, inLatin(importIndirectly(dropBareImports(chunk.code))));
  }
  const made = new Set(chunks.map(({ fileName }) => fileName));
  for (const name of readdirSync(join(dist, "lib"))) {
    if (!made.has(`lib/${name}`)) rmSync(join(dist, "lib", name));
  }
}

/** Returns the chunks of the package ringlet-codec: the codec's entry point for each runtime. */
export async function bundleCodec() {
  const entries = Object.entries(EXPORTS).filter(([name]) => name.endsWith("-codec"));
  const chunks = await joined(
    Object.fromEntries(entries),
    [],
    [embedWasm(), await inlineLayouts(dist)],
  );
  return chunks.map(({ fileName, code }) => ({ fileName, code: inLatin(dropBareImports(code)) }));
}

async function bundleLibrary() {
  const plugins = [
    loadLate(LATE),
    guardLateImports(),
    leaveOutHelp(),
    importHelp(),
    embedWasm(),
    importWsByCondition(),
    keepPlaces(),
    await inlineLayouts(dist),
  ];
  // The codec's bytes get their own chunk. In one of the node's chunks, they would make
  // ringlet/codec load the whole node.
  const files = [
    { name: "codec-wasm", modules: new Set([`${WASM_PREFIX}codec`]) },
    ...filesOfNode(),
  ];
  const entries = {
    ...EXPORTS,
    ...APART,
    ...SHARED_WITH_CLI,
    ...SHARED_WITH_REPLICA,
    main: "cli/main",
  };
  const code = await joined(entries, files, plugins);
  requireLibraryWithoutCli(code);
  return [...code, await wsAsModule(), ...optionalImporters()];
}

/** Returns the bundles for pages, test clients and clients of Workers. A server loads none of them. */
async function separateBundles(library) {
  return [
    await offlinePage(),
    ...(await testClient("ioredis")),
    ...(await testClient("redis")),
    await reactHook(),
    ...(await localDatabase()),
    await playgroundPage(),
    ...(await replica()),
    await workersClient(),
    workersOnNode(library),
  ];
}

/** Throws if the library can load the CLI's entry point, which would run it in the application. */
function requireLibraryWithoutCli(chunks) {
  const byName = new Map(chunks.map((chunk) => [chunk.fileName, chunk]));
  const loaded = new Set(Object.keys(EXPORTS).map((name) => `lib/${name}.js`));
  for (const name of loaded) {
    const { imports = [], dynamicImports = [] } = byName.get(name) ?? {};
    if (imports.includes("cli/main.js")) {
      throw new Error(`${name} imports the CLI. Add the module that they share to SHARED_WITH_CLI`);
    }
    for (const imported of [...imports, ...dynamicImports]) loaded.add(imported);
  }
}

/** The module that guardLateImports() applies, and the folders whose imports it guards. */
const LATE_IMPORT = join(dist, "runtime/node/descriptors/late-import.js");
const GUARDED = [
  "runtime/node",
  "backup",
  "migration",
  "doors",
  "server",
  "cli/serve",
  "cli/probes",
];

/** Passes each import() of a file or package through lateImport(), which explains the reason. */
function guardLateImports() {
  return {
    name: "guard-late-imports",
    filters: { transform: { code: "import(" } },
    transform(code, id) {
      if (!GUARDED.some((folder) => id.startsWith(join(dist, folder, sep)))) return undefined;
      const guarded = code.replace(/(?<![#.\w])import\("(?!node:)([^"]+)"\)/g, (call, to) => {
        const name = to.startsWith(".") ? relative(dist, join(dirname(id), to)) : to;
        return `lateImport("${name.split(sep).join("/")}", () => ${call})`;
      });
      if (guarded === code) return undefined;
      return `${guarded}\nimport { lateImport } from ${JSON.stringify(LATE_IMPORT)};`;
    },
  };
}

/** Omits the --help texts of the settings, which applications should not have to load. */
function leaveOutHelp() {
  const description = /(description:\s*)"(?:[^"\\]|\\.)*"/g;
  return {
    name: "leave-out-help",
    filters: { transform: { id: /-settings\.js$/ } },
    transform: (code, id) =>
      dirname(id) === join(dist, "base/settings") && id.endsWith("-settings.js")
        ? mustReplace(code, description, '$1""')
        : undefined,
  };
}

const STATIC_IMPORT = /^(?:import|export) (?:[^"]* from )?"([^"]+)";$/gm;

const ANY_IMPORT = new RegExp(`${STATIC_IMPORT.source}|\\bimport\\(`, "m");

const staticImports = new Map();

/** Returns the paths of the modules and the names of the packages that a file statically imports. */
function importsOf(file) {
  if (!staticImports.has(file)) {
    const names = Array.from(readFileSync(file, "utf8").matchAll(STATIC_IMPORT), ([, name]) =>
      name.startsWith(".") ? join(dirname(file), name) : name,
    );
    staticImports.set(file, names);
  }
  return staticImports.get(file);
}

/** Returns a module and all the modules that it statically imports, directly or indirectly. */
function importedBy(module) {
  const found = new Set([join(dist, `${module}.js`)]);
  // Iterating over a Set also visits the elements added during the loop.
  for (const file of found) {
    for (const name of importsOf(file)) if (isAbsolute(name)) found.add(name);
  }
  return found;
}

/** Returns those of `modules` that statically import a package, directly or indirectly. */
function importersOf(name, modules) {
  const imports = [...modules].flatMap((file) => importsOf(file).map((to) => ({ file, to })));
  const found = new Set([name]);
  for (const imported of found) {
    for (const { file, to } of imports) if (to === imported) found.add(file);
  }
  found.delete(name);
  return found;
}

/**
 * Entry points that an application may load instead of a node. The entry points in one row share
 * chunks, so each may load a little code that only the others need.
 */
const INSTEAD = [
  ["node-codec", "deno-codec", "bun-codec"],
  ["web-codec", "workers-codec"],
  ["workers", "web", "adapters"],
  ...[["workers-alone"], ["workers-member"], ["collections"], ["machines"], ["msgpack"]],
];

/** The code that a node on Node.js loads at startup, and the parts that it loads on first use. */
const PARTS_OF_NODE = {
  node: EXPORTS.node,
  commands: "runtime/node/all-commands",
  groups: "runtime/node/cluster/groups",
};

/**
 * Groups the modules of PARTS_OF_NODE into chunks. Modules share a chunk if they belong to the same
 * part and are loaded by the same rows of INSTEAD. This keeps the number of files low without
 * making other entry points load code that they do not need. A small module without imports counts
 * as loaded by every row. Modules that no row loads are divided by whether ringlet/search or else
 * ringlet/testing needs them. The latter chunk is named after its largest part, the kernel.
 */
function filesOfNode() {
  const modules = { ...EXPORTS, ...APART };
  const rows = INSTEAD.map((row) => row.map((name) => importedBy(modules[name])));
  const ofSearch = new Set(
    ["workers-search", "workers-search-languages"].flatMap((name) => [
      ...importedBy(EXPORTS[name]),
    ]),
  );
  const ofTesting = importedBy(EXPORTS["testing-nodes"]);
  const files = new Map();
  const parts = Object.entries(PARTS_OF_NODE).map(([name, module]) => [name, importedBy(module)]);
  for (const module of new Set(parts.flatMap(([, found]) => [...found]))) {
    const code = readFileSync(module, "utf8");
    const isSmall = code.length < 1500 && code.search(ANY_IMPORT) === -1;
    const loading = rows.filter((row) => isSmall || row.some((found) => found.has(module)));
    const bits = rows.map((row) => (loading.includes(row) ? 1 : 0)).join("");
    const [part] = parts.find(([, found]) => found.has(module));
    const isSearch = loading.length === 0 && ofSearch.has(module);
    const isTesting = loading.length === 0 && !isSearch && ofTesting.has(module);
    const name = `${part}-${isSearch ? "search" : isTesting ? "kernel" : bits}`;
    const file = files.get(name) ?? { name, modules: new Set(), loading, isSearch, isTesting };
    files.set(name, file);
    file.modules.add(module);
  }
  // A module's imports are in its own chunk or in a chunk that more rows load. Giving that chunk
  // priority prevents circular imports between chunks.
  return [...files.values()].sort(
    (a, b) =>
      b.loading.length - a.loading.length || b.isSearch - a.isSearch || b.isTesting - a.isTesting,
  );
}

/** Returns true for a module that only the CLI loads. */
function isOfCli(id) {
  return id.startsWith(join(dist, "cli", sep)) || id.endsWith(COPY);
}

/**
 * Bundles the modules into one file per entry point, one per named group in `groups`, and shared
 * chunks for the rest. Packages remain external.
 */
async function joined(entries, groups, plugins) {
  const bundle = await rolldown({
    input: Object.fromEntries(
      Object.entries(entries).map(([name, module]) => [name, join(dist, `${module}.js`)]),
    ),
    platform: "neutral",
    plugins: [...plugins.map(mustApply), leaveWasm(), leavePackages()],
    onLog(level, { code, message }) {
      // Ignore timing warnings. They only mean that the machine is busy.
      if (level === "warn" && code !== "PLUGIN_TIMINGS") throw new Error(message);
    },
  });
  try {
    const { output } = await bundle.generate({
      dir: dist,
      format: "esm",
      comments: { jsdoc: false },
      entryFileNames: ({ name }) => (name === "main" ? "cli/main.js" : "lib/[name].js"),
      chunkFileNames: "lib/[name]-[hash].js",
      postBanner: noticesOf,
      codeSplitting: {
        groups: groups.map(({ name, modules }, at) => ({
          name,
          test: (id) => modules.has(id),
          priority: groups.length - at,
        })),
      },
    });
    return output.filter(({ type }) => type === "chunk");
  } finally {
    await bundle.close();
  }
}

/** Leaves imported WebAssembly files in dist/, which is one folder above all chunks. */
function leaveWasm() {
  return {
    name: "leave-wasm",
    resolveId: {
      filter: { id: /\.wasm(\?module)?$/ },
      handler: (specifier) => ({ id: `../${posix.basename(specifier)}`, external: "absolute" }),
    },
  };
}

/** Leaves imports of packages as they are, unless an earlier plugin has resolved them. */
function leavePackages() {
  return {
    name: "leave-packages",
    resolveId: {
      filter: { id: /^[^.]/ },
      handler: (specifier) =>
        isAbsolute(specifier) ? undefined : { id: specifier, external: true },
    },
  };
}

/**
 * Replaces each call `readModule("name")` with the bytes of that WebAssembly module. The library
 * then reads no files of the package, and works when an application is bundled and moved.
 */
function embedWasm() {
  return {
    name: "embed-wasm",
    filters: {
      transform: { code: "readModule(" },
      resolveId: { id: /wasm:/ },
      load: { id: /wasm:/ },
    },
    transform(code) {
      const imports = new Set();
      const replaced = code.replace(/\breadModule\("(\w+)"\)/g, (_, name) => {
        imports.add(`import { ${name}Wasm } from ${JSON.stringify(WASM_PREFIX + name)};`);
        return `${name}Wasm()`;
      });
      return imports.size === 0 ? undefined : [replaced, ...imports].join("\n");
    },
    resolveId: (specifier) => (specifier.startsWith(WASM_PREFIX) ? specifier : undefined),
    load(id) {
      if (!id.startsWith(WASM_PREFIX)) return undefined;
      const name = id.slice(WASM_PREFIX.length);
      const base64 = readFileSync(join(dist, `${name}.wasm`), "base64");
      return [
        'import { Buffer } from "node:buffer";',
        `export const ${name}Wasm = () => Buffer.from("${base64}", "base64");`,
      ].join("\n");
    },
  };
}

/**
 * Bundles ringlet/offline into one minified file without imports, so that a page can load it without
 * a bundler and a service worker can cache it by one URL.
 */
async function offlinePage() {
  const { output } = await build({
    input: join(dist, "runtime/web/offline/exports.js"),
    platform: "browser",
    plugins: [...leaveOutCommandDocs(), keepNamesOfSubclasses(), await inlineLayouts(dist)].map(
      mustApply,
    ),
    write: false,
    output: {
      entryFileNames: "lib/offline.js",
      comments: false,
      minify: true,
      postBanner: noticesOf,
    },
  });
  return output[0];
}

/**
 * Bundles ringlet/local into minified files that import no package, so that a page can load it
 * without a bundler. Each part that is loaded on first use has its own file.
 */
async function localDatabase() {
  const { output } = await build({
    input: join(dist, "runtime/web/local/exports.js"),
    platform: "browser",
    plugins: [leaveOutHelp(), keepNamesOfSubclasses(), await inlineLayouts(dist)].map(mustApply),
    write: false,
    output: {
      entryFileNames: "lib/local.js",
      chunkFileNames: "lib/local-[name]-[hash].js",
      codeSplitting: { groups: [{ name: "core", tags: ["$initial"] }] },
      comments: false,
      minify: true,
      postBanner: noticesOf,
    },
  });
  return output;
}

/**
 * Bundles ringlet/replica into minified files of its own, because the shared chunks would add all
 * commands that write to an application's bundle.
 */
async function replica() {
  const errors = join(dist, `${SHARED_WITH_REPLICA.errors}.js`);
  const shareErrors = {
    name: "share-errors",
    filters: { resolveId: { id: /errors\.js$/ } },
    resolveId: (specifier, importer) =>
      join(dirname(importer), specifier) === errors
        ? { id: "./errors.js", external: "absolute" }
        : undefined,
  };
  const { output } = await build({
    input: {
      replica: join(dist, "runtime/web/replica/exports.js"),
      "workers-replica": join(dist, "runtime/workers/replica.js"),
    },
    platform: "browser",
    plugins: [shareErrors, keepNamesOfSubclasses(), await inlineLayouts(dist)]
      .map(mustApply)
      .concat(leaveWasm()),
    write: false,
    output: {
      entryFileNames: "lib/[name].js",
      chunkFileNames: "lib/replica-[hash].js",
      comments: false,
      minify: true,
      postBanner: noticesOf,
    },
  });
  return output;
}

/** Bundles ringlet/workers/client into one file, because the shared chunks would add a node's code. */
async function workersClient() {
  const { output } = await build({
    input: join(dist, "runtime/workers/client-exports.js"),
    platform: "neutral",
    plugins: [leaveOutHelp(), await inlineLayouts(dist)].map(mustApply),
    write: false,
    experimental: { attachDebugInfo: "none" },
    output: { entryFileNames: "lib/workers-client.js", comments: { jsdoc: false } },
  });
  return output[0];
}

/**
 * The module that Node.js loads instead of ringlet/workers, which it cannot run. package.json selects
 * it with the condition "node-addons", because some bundlers for Workers also set "node". It has the
 * same exports, or else a named import would fail before the message is shown.
 */
function workersOnNode(chunks) {
  const { exports } = chunks.find(({ fileName }) => fileName === "lib/workers-nodes.js");
  const message =
    'ringlet/workers runs only in Cloudflare Workers, not on Node.js. Export the Durable Object from a Worker of its own, and reach it with storeClient() from "ringlet/workers/client". See docs/edge/frameworks.md in the package';
  const code = [
    'import { RingletError as Failure } from "./workers-client.js";',
    `export let ${exports.join(", ")};`,
    `throw new Failure("WORKERS_ONLY", ${JSON.stringify(message)});`,
  ];
  return { fileName: "lib/workers-on-node.js", code: `${code.join("\n")}\n`, isEntry: true };
}

/** Bundles ringlet/react. Its directive tells React Server Components that it is client code. */
async function reactHook() {
  const { output } = await build({
    input: join(dist, "adapters/react.js"),
    platform: "neutral",
    external: "react",
    write: false,
    output: { entryFileNames: "lib/react.js", comments: false, postBanner: '"use client";' },
  });
  return output[0];
}

/**
 * Bundles the replacement for a client package, as an ES module and as CommonJS. Both are small,
 * because the nodes are in the library's own chunks.
 */
async function testClient(name) {
  const passOn = (code) => {
    const own = Array.from(code.matchAll(/^export (?:const|function) (\w+)/gm), ([, each]) => each);
    const names = Object.keys(createRequire(import.meta.url)(name)).filter(
      (each) => each !== "default" && each !== "defaultOptions" && !own.includes(each),
    );
    const star = `export * from "${name}";`;
    return code.includes(star)
      ? `${code.replace(star, "")}\nexport const { ${names.join(", ")} } = real;\n`
      : undefined;
  };
  const bundle = await rolldown({
    input: join(dist, `testing/${name}-exports.js`),
    platform: "node",
    plugins: [mustApply({ name: "pass-on-exports", transform: passOn })],
  });
  try {
    const common = { comments: { jsdoc: false }, exports: "named" };
    const esm = await bundle.generate({ ...common, entryFileNames: `lib/testing-${name}.js` });
    const cjs = await bundle.generate({
      ...common,
      format: "cjs",
      entryFileNames: `lib/testing-${name}.cjs`,
      footer: "module.exports = exports.default;",
    });
    return [esm.output[0], cjs.output[0]];
  } finally {
    await bundle.close();
  }
}

/** Protects the names of subclasses from minification, because an error has the name of its class. */
function keepNamesOfSubclasses() {
  const header = /^(?:export )?class (\w+) extends [\w.]+ \{/gm;
  return {
    name: "keep-names-of-subclasses",
    filters: { transform: { code: " extends " } },
    transform: (code) => code.replace(header, '$& static name = "$1";'),
  };
}

/**
 * Removes the fields of command rows that only the build, COMMAND DOCS, shards and Dynomite members
 * use. A page has none of them.
 */
function leaveOutCommandDocs() {
  const texts = ["summary", "complexity", "since", "file", "shards"];
  const fields = [...texts.map((name) => [name, /"(?:[^"\\]|\\.)*"/]), ["dynomite", /\{[^{}]*\}/]];
  return fields.map(([name, value]) => {
    const field = new RegExp(`\\b${name}:\\s*${value.source},?`, "g");
    return {
      name: `leave-out-${name}`,
      filters: { transform: { code: `${name}:` } },
      transform: (code, id) =>
        id.startsWith(join(dist, "commands")) ? code.replace(field, "") : undefined,
    };
  });
}

/** Imports ws as "#ws", which package.json maps to the package, or for bundlers to wsAsModule(). */
function importWsByCondition() {
  return {
    name: "import-ws-by-condition",
    filters: { resolveId: { id: /^ws$/ } },
    resolveId: (specifier) => (specifier === "ws" ? { id: "#ws", external: true } : undefined),
  };
}

/**
 * Converts the package ws to one ES module without its optional native addons. The package itself
 * calls require(), which fails in esbuild's ES module output, and makes webpack warn.
 */
async function wsAsModule() {
  const folder = dirname(createRequire(import.meta.url).resolve("ws/package.json"));
  const switches = ["process.env.WS_NO_BUFFER_UTIL", "process.env.WS_NO_UTF_8_VALIDATE"];
  const sources = readdirSync(join(folder, "lib")).map((name) =>
    readFileSync(join(folder, "lib", name), "utf8"),
  );
  for (const name of switches) requireMatch(sources, name);
  const { output } = await build({
    input: join(folder, "wrapper.mjs"),
    platform: "neutral",
    write: false,
    plugins: [esmExternalRequirePlugin({ external: builtinModules })],
    transform: { define: Object.fromEntries(switches.map((name) => [name, "true"])) },
    experimental: { attachDebugInfo: "none" },
    output: { entryFileNames: "lib/ws.js", comments: false, postBanner: noticesOf },
  });
  return output[0];
}

/**
 * The packages that bundlers must not follow, by the name of the function that imports them. The AWS
 * provider is usually not installed.
 */
const OPTIONAL = { importAwsProvider: "@aws-sdk/credential-provider-node" };

const importOf = (name) => `import("${name}")`;

/** Imports those packages through "#optional", which package.json maps to optionalImporters(). */
function importIndirectly(code) {
  return Object.entries(OPTIONAL).reduce(
    (text, [call, name]) =>
      text.replaceAll(importOf(name), `import("#optional").then(({ ${call} }) => ${call}())`),
    code,
  );
}

/**
 * Modules that import the optional packages. esbuild and rolldown do not follow a name in a
 * variable. webpack and Turbopack need comments, but those also hide the packages from file tracing
 * when Ringlet is external, so only bundlers get the file with them.
 */
function optionalImporters() {
  const importer = (fileName, comments) => ({
    fileName,
    code: Object.entries(OPTIONAL)
      .map(
        ([call, name], at) =>
          `var name${at} = "${name}";\nexport const ${call} = () => import(${comments} name${at});\n`,
      )
      .join(""),
    isEntry: false,
  });
  const vite = "/* @vite-ignore */";
  return [
    importer("lib/optional.js", vite),
    importer(
      "lib/optional-bundled.js",
      `/* webpackIgnore: true */ /* turbopackIgnore: true */ ${vite}`,
    ),
  ];
}

const BARE_IMPORT = /^import "\.\/[^"]+\.js";$/gm;

/**
 * Removes imports that only order the files. The package declares that its modules have no side
 * effects, so esbuild warns about each of them.
 */
function dropBareImports(code) {
  return code.replace(BARE_IMPORT, "");
}

/** Makes the CLI import its help from the separate bundle that has the texts. */
function importHelp() {
  return {
    name: "import-help",
    filters: { resolveId: { id: /help\.js$/ } },
    resolveId: (specifier, importer) =>
      importer !== undefined && join(dirname(importer), specifier) === join(dist, `${HELP}.js`)
        ? { id: "../lib/help.js", external: "absolute" }
        : undefined,
  };
}

/**
 * Rewrites import.meta.url so that relative paths still resolve after a module has moved into a
 * chunk.
 */
function keepPlaces() {
  const place = /__PLACE_OF__\("([^"]+)"\)/g;
  return {
    name: "keep-places",
    filters: { transform: { code: "import.meta.url" } },
    transform(code, id) {
      if (!id.startsWith(dist) || !code.includes("import.meta.url")) return undefined;
      const path = relative(dist, id).split(sep).join("/");
      return code.replaceAll("import.meta.url", `__PLACE_OF__("${path}")`);
    },
    renderChunk(code, { fileName }) {
      if (!code.includes("__PLACE_OF__")) return undefined;
      const folder = posix.dirname(fileName);
      const urlOf = (_, path) =>
        `new URL(${JSON.stringify(posix.relative(folder, path))}, import.meta.url).href`;
      return code.replace(place, urlOf);
    },
  };
}

/**
 * Replaces a package, for the CLI only, with proxies that load it on first use. Applications need
 * a static import that their bundler can follow, so the CLI gets its own copies of the modules
 * that import the package.
 */
function loadLate(name) {
  const importers = importersOf(name, importedBy("cli/main"));
  const require = createRequire(import.meta.url);
  const proxies = `\0late:${name}`;
  return {
    name: "load-late",
    filters: { load: { id: /late:|\?/ } },
    resolveId(specifier, importer) {
      if (importer === undefined || !isOfCli(importer)) return undefined;
      if (specifier === name) return proxies;
      const file = join(dirname(importer), specifier);
      return importers.has(file) && !isOfCli(file) ? file + COPY : undefined;
    },
    load(id) {
      if (id.endsWith(COPY)) return readFileSync(id.slice(0, -COPY.length), "utf8");
      if (id !== proxies) return undefined;
      const names = Object.keys(require(name)).filter((each) => /^[a-zA-Z]\w*$/.test(each));
      return [
        'import { createRequire } from "node:module";',
        "let loaded;",
        `const load = () => (loaded ??= createRequire(import.meta.url)("${name}"));`,
        "const late = (name) => new Proxy(function () {}, {",
        "  apply: (_, self, given) => Reflect.apply(load()[name], self, given),",
        "  construct: (_, given) => new (load()[name])(...given),",
        "  get: (_, key) => load()[name][key],",
        "});",
        ...names.map((each) => `export const ${each} = /* @__PURE__ */ late("${each}");`),
      ].join("\n");
    },
  };
}

/**
 * Escapes all characters outside Latin-1. A single such character makes the JavaScript engine store
 * the whole file with two bytes per character, which is slower to parse.
 */
function inLatin(code) {
  const escaped = (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return code.replace(/[\u0100-\uffff]/g, escaped);
}

function writeWhole(name, text) {
  const file = join(dist, name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(`${file}.${process.pid}`, text);
  renameSync(`${file}.${process.pid}`, file);
}
