// Bundles the console's page (src/console/) with its libraries into one script and one style sheet.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "rolldown";

const pathOf = (file) => fileURLToPath(new URL(`../${file}`, import.meta.url));
const read = (file) => readFileSync(pathOf(file), "utf8");

/** The bundled packages. Their licences require that copies include the notice. */
const LIBRARIES = ["preact", "uplot"];

/** Returns the exports of src/doors/http/console/assets.ts, built from the compiler's output. */
export async function consoleAssets() {
  const notices = LIBRARIES.map((name) => `/*! ${name}\n${read(`node_modules/${name}/LICENSE`)}*/`);
  const { output } = await build({
    input: pathOf("dist/console/main.js"),
    platform: "browser",
    write: false,
    output: { comments: false, minify: true, postBanner: notices.join("\n") },
  });
  const sheets = ["node_modules/uplot/dist/uPlot.min.css", "src/console/console.css"];
  return { script: output[0].code, styles: sheets.map(read).join("\n") };
}
