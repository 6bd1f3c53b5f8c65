// The entry point of the console's page. tools/bundle-console.mjs bundles it with its libraries.

import { render } from "preact";
import { App } from "./app.tsx";
import { retainFocus } from "./retain-focus.ts";

const root = document.getElementById("console")!;
render(<App />, root);
retainFocus(root);
