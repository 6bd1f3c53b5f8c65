<script>
// biome-ignore lint/correctness/noUnusedVariables: The markup uses both.
const { data, form } = $props();
</script>

{#if data.user}
  <h1>Hello, {data.user.name}</h1>
  <form method="POST" action="?/logout"><button type="submit">Log out</button></form>
{:else}
  <h1>Please log in</h1>
  <form method="POST" action="?/login">
    <label>Name <input name="name" maxlength="100" required /></label>
    <button type="submit">Log in</button>
  </form>
  {#if form?.error}<p role="alert">{form.error}</p>{/if}
{/if}
