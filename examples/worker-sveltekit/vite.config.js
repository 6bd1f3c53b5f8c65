import adapter from "@sveltejs/adapter-cloudflare";
import { sveltekit } from "@sveltejs/kit/vite";

export default {
  plugins: [sveltekit({ adapter: adapter() })],
  // Otherwise adapter-cloudflare 8.0 loads SvelteKit twice in development, which breaks redirect().
  environments: { ssr: { optimizeDeps: { exclude: ["@sveltejs/kit"] } } },
};
