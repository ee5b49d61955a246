import { useContext, useMemo, type ReactNode } from "react";
import { t } from "../base/i18n.ts";
import { isAdmin } from "../base/may.ts";
import { SignInContext } from "../rooms/sign-in.ts";
import { useRoom } from "../rooms/use-room.ts";
import { FeaturesContext } from "../state/features.ts";
import { useLive } from "../state/live.ts";
import { Replaced } from "../ui/parts.tsx";
import { explain, refusals } from "../ui/Toasts.tsx";
import { SinglePane } from "./ConversationView.tsx";
import { Notice, Root, Waiting, WhenOpen, type StyleProps } from "./Root.tsx";

/** The props of `Room`. */
export interface RoomProps extends StyleProps {
  /** The external ID that your backend gave the room. With null, the component is empty. */
  externalId: string | null | undefined;
  /** Focuses the input when the room appears. */
  autoFocus?: boolean | undefined;
  /** Your sign-in button or link. It is shown in place of the input while the token is for reading only. */
  signIn?: ReactNode;
}

/** A public room. It joins when it opens, and leaves when it closes unless the user followed the room before. */
export function Room({ externalId, autoFocus, signIn, className, style }: RoomProps) {
  const styledByApp = (
    <Replaced by={SignIn} slot="signIn" props={{ signIn }}>
      {null}
    </Replaced>
  );
  return (
    <Root kind="room" className={className} style={style}>
      {externalId && (
        <WhenOpen>
          <SignInContext.Provider value={styledByApp}>
            <Visited key={externalId} externalId={externalId} autoFocus={autoFocus} />
          </SignInContext.Provider>
        </WhenOpen>
      )}
    </Root>
  );
}

const SignIn = ({ signIn }: Pick<RoomProps, "signIn">) => <>{signIn}</>;

function Visited({ externalId, autoFocus }: RoomProps) {
  const { id = "", error, join } = useRoom(externalId);
  const live = useLive(id, "connection");
  const c = live.client.conversation(id);
  const staff = !!c && isAdmin(c);
  const given = useContext(FeaturesContext);
  const features = useMemo(() => ({ forwarding: false, details: staff, ...given }), [given, staff]);
  if (error) {
    return (
      <Notice>
        <p>
          {explain(error, { ...refusals().join, bad_invite: t("This conversation isn’t available."), frozen: t("This room is closed.") })}
        </p>
        <button className="button plain" onClick={join}>
          {t("Try again")}
        </button>
      </Notice>
    );
  }
  if (!c) return live.client.connection.status === "offline" ? <Notice>{t("Waiting for connection")}</Notice> : <Waiting />;
  // Staff keep the usual header, which leads to slow mode and freezing.
  const header = staff ? undefined : (
    <div className="room-bar">
      <h2 className="one-line">
        <bdi>{live.face(c).name}</bdi>
      </h2>
      {c.left && (
        <button className="button plain small" onClick={join}>
          {t("Join again")}
        </button>
      )}
    </div>
  );
  return (
    <FeaturesContext.Provider value={features}>
      <SinglePane key={id} id={id} header={header} autoFocus={autoFocus} />
    </FeaturesContext.Provider>
  );
}
