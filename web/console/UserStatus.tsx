export function UserStatus({ user }: { user: { suspended?: boolean; erasing?: boolean } }) {
  if (user.erasing) {
    return (
      <>
        <span class="tag warn">Being erased</span> <span class="soft">Waits for a hold, or is unfinished</span>
      </>
    );
  }
  return user.suspended ? <span class="tag bad">Suspended</span> : <>Active</>;
}
