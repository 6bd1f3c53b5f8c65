// The entry point of the console's page. tools/bundle-console.mjs bundles it with its libraries.

import { render } from "preact";
import { App } from "./app.tsx";

render(<App />, document.getElementById("console")!);
