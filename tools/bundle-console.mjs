// Bundles the pages in src/console/ with their libraries: the console, and the playground.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "rolldown";
import { mustApply, mustReplace } from "./must-match.mjs";
import { noticesOf } from "./notices.mjs";

const pathOf = (file) => fileURLToPath(new URL(`../${file}`, import.meta.url));
const read = (file) => readFileSync(pathOf(file), "utf8");

/** Returns the exports of src/doors/admin-http/console/assets.ts, built from dist/. */
export async function consoleAssets() {
  const { code } = await bundlePage("dist/console/main.js");
  const sheets = ["node_modules/uplot/dist/uPlot.min.css", "src/console/console.css"];
  return { script: code, styles: sheets.map(read).join("\n") };
}

/** Returns the script of examples/playground. It has its styles, and imports lib/local.js. */
export async function playgroundPage() {
  const main = "dist/console/playground/main.js";
  const styles = ["src/console/console.css", "src/console/playground/playground.css"].map(read);
  const addStyles = `document.adoptedStyleSheets = [new CSSStyleSheet()];
    document.adoptedStyleSheets[0].replaceSync(${JSON.stringify(mustReplace(styles.join(""), /\n */g, " "))});`;
  const replaced = [
    [pathOf(main), addStyles + read(main)],
    [
      pathOf("dist/console/playground/syntaxes.js"),
      `export const SYNTAXES = ${JSON.stringify(await syntaxes())};`,
    ],
  ];
  const importLocal = {
    name: "import-local",
    resolveId: (specifier) =>
      specifier.endsWith("/web/local/exports.js")
        ? { id: "./local.js", external: "absolute" }
        : undefined,
  };
  const replacers = replaced.map(([file, text]) => ({
    name: `replace ${file}`,
    load: (id) => (id === file ? text : undefined),
  }));
  const { code } = await bundlePage(main, [importLocal, ...replacers].map(mustApply));
  return { fileName: "lib/playground.js", code, isEntry: true };
}

async function bundlePage(main, plugins = []) {
  const { output } = await build({
    input: pathOf(main),
    platform: "browser",
    plugins,
    write: false,
    output: { comments: false, minify: true, postBanner: noticesOf },
  });
  return output[0];
}

/** Returns the list of src/console/playground/syntaxes.ts. */
async function syntaxes() {
  const { commands } = await import("../dist/commands/commands.js");
  const { sessionCommands } = await import("../dist/server/session-commands.js");
  const { shownSyntax } = await import("../dist/commands/syntax.js");
  return [...commands, ...sessionCommands]
    .flatMap(
      (row) => row.subcommands?.map((sub) => ({ ...sub, name: `${row.name} ${sub.name}` })) ?? row,
    )
    .map(({ name, syntax = "", summary }) => [name.toUpperCase(), shownSyntax(syntax), summary])
    .sort(([a], [b]) => (a < b ? -1 : 1));
}
