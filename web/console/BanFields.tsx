import { useApi } from "./api.ts";
import { DurationField } from "./DurationField.tsx";

/** Asks how long a ban lasts, and whether it deletes the user's recent messages. */
export function BanFields() {
  const mayDelete = useApi().allows("messages");
  return (
    <>
      <DurationField permanent />
      {mayDelete && (
        <label class="check wide">
          <input type="checkbox" name="delete_messages" />
          Delete their messages of the last 24 hours
        </label>
      )}
    </>
  );
}
