import { useCallback, useContext, useEffect, useRef, useState, type DragEvent, type KeyboardEvent, type ReactNode } from "react";
import type { Conversation, ConversationId, Message, SearchHit, UserId } from "@parleychat/client";
import { isRoom } from "@parleychat/client";
import type { Act, Action } from "../state/actions.ts";
import { LazyAttachDialog, useAttachPreload } from "../attachments/lazy-attach.tsx";
import { CallPart } from "../ui/CallPart.tsx";
import { ChatBar } from "./ChatBar.tsx";
import { Composer } from "../composer/Composer.tsx";
import { composing, covered, underDialog } from "../base/device.ts";
import { WaitingNotice } from "../encryption/EncryptionNotices.tsx";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive, type Live } from "../state/live.ts";
import { isAdmin, may } from "../base/may.ts";
import { MessageDialog, SelectionBar, useMenus } from "../messages/lazy-menus.tsx";
import { MessageList } from "../messages/MessageList.tsx";
import { usePrefetchDetails } from "./lazy-details.tsx";
import { DateDialog, JumpToMessage, NewPollDialog, SenderDialog, VerifyDialog } from "../ui/on-demand.tsx";
import { Part } from "../ui/parts.tsx";
import { copyMessages } from "../messages/copy.ts";
import { attempt } from "../ui/Toasts.tsx";
import { useEncryptionStatus } from "../state/use-encryption.ts";
import { useSelection } from "../messages/use-selection.ts";
import { SlowMode } from "./SlowMode.tsx";
import { useFeatures } from "../state/features.ts";
import { closedText, needsSignIn } from "./status-texts.ts";
import { useChatTimeline } from "./use-chat-timeline.ts";
import { inputKey, threadOf, type ThreadTarget } from "../base/thread.ts";
import { setPinned } from "../pins/set-pinned.ts";
import { AlsoToChat } from "../threads/AlsoToChat.tsx";
import { NextThreadButton } from "../threads/NextThreadButton.tsx";
import { ThreadHeader } from "../threads/ThreadHeader.tsx";
import { usePanelFocus } from "../threads/use-panel-focus.ts";
import { chunk } from "../ui/chunk.ts";
import { SignInContext } from "../rooms/sign-in.ts";
import { serverNow } from "../base/server-time.ts";

const usePins = chunk(() => import("../pins/PinBar.tsx"));
const useNewcomers = chunk(() => import("../rooms/NewcomersBar.tsx"));

interface Props {
  id: ConversationId;
  back?: (() => void) | undefined;
  details?: boolean;
  setDetails?: (on: boolean) => void;
  /** Collapses threads, which open in a panel. Without it, all replies are in the timeline. */
  threads?: { current: ThreadTarget | null; open: (thread: ThreadTarget) => void } | undefined;
  /** Makes this the panel of a thread. */
  panel?: { thread: ThreadTarget; close: () => void };
  search?: (() => void) | undefined;
  /** Opens another conversation. */
  go?: ((id: ConversationId) => void) | undefined;
  hit?: SearchHit | undefined; // the search result to show
  only?: "messages" | "composer" | undefined; // renders just this part
  header?: ReactNode; // in place of the bar
  autoFocus?: boolean;
}

/** Chat is the open conversation: its head, its messages, and where to write. */
export function Chat({ id, back, details = false, setDetails, threads, panel, search, go, hit, only, header, autoFocus = true }: Props) {
  const root = panel?.thread.root;
  const input = inputKey(id, root);
  const live = useLive(id, input, "connection", "people", "outbox", "minute", "call parts");
  useLive(isRoom(live.client.conversation(id)) ? "list" : id); // a block is a change of another conversation
  const conversation = live.client.conversation(id)!;
  const offers = useFeatures();
  const editing = live.editing(input);
  const edit = (m: Message | null) => live.edit(input, m);
  const edited = useRef(false); // the input gets the focus back after an edit
  edited.current ||= !!editing;
  const [asking, ask] = useState<{ what: Action; message: Message; which: string | undefined } | null>(null);
  const [files, attach] = useState<readonly File[] | null>(null);
  useAttachPreload();
  const menus = useMenus(true);
  const [over, setOver] = useState(false); // files are held over the page
  const [polling, setPolling] = useState(false);
  const [verifying, verify] = useState<UserId | null>(null);
  const [date, chooseDate] = useState<number | null>(null);
  const [jump, setJump] = useState<{ seq?: number | undefined; skip?: boolean } | null>(null);
  const encryption = useEncryptionStatus(conversation);
  const { selected, toggle, clear } = useSelection(id);
  const selecting = selected.length > 0;
  const pane = useRef<HTMLDivElement>(null);
  const list = useRef<MessageList>(null);
  usePrefetchDetails();
  usePanelFocus(pane, !!panel);
  const pins = usePins(offers("pins") && !panel && only !== "composer" && !!conversation.pinnedMessages?.length);
  const newcomers = useNewcomers(!only && isRoom(conversation) && may.setSlowMode(conversation));

  const sidePane = details || !!threads?.current;
  // There is no pane while unmounting.
  const obscured = () => document.hidden || (sidePane && (!pane.current || covered(pane.current))) || live.callParts?.covering;
  const visible = () => !obscured() && !underDialog(pane.current) && !!pane.current?.clientHeight;
  const target = panel ? panel.thread.seq : threads && hit?.message.threadOnly ? hit.message.thread : hit?.message.seq;
  const { timeline, unread, setUnread } = useChatTimeline(conversation, { thread: root, collapseThreads: !!threads }, visible, !target);
  useEffect(() => {
    if (target) list.current?.show(target);
  }, [hit, panel?.thread, timeline]);

  const requested = live.requestedMessage;
  useEffect(() => {
    if (requested?.conversation !== id || panel || only === "composer") return;
    live.requestedMessage = undefined;
    setJump(requested);
  }, [requested]);

  const seen = useCallback(
    (seq: number, withUnseen: boolean) => {
      if (obscured()) return;
      if (withUnseen || timeline?.unreadUpTo(seq)) void timeline?.markRead(seq);
    },
    [timeline, sidePane, live],
  );

  const sent = useCallback(() => {
    setUnread(undefined);
    if (list.current) list.current.toNewest();
    else live.changed(`sent ${id}`); // to a list that is rendered separately
  }, [live, id]);
  useEffect(() => (only === "messages" ? live.subscribe(`sent ${id}`, sent) : undefined), [only, sent]);

  const show = (seq: number, message = timeline?.message(seq), skip = false) => {
    if (threads && message?.threadOnly) threads.open(threadOf(message));
    else list.current?.show(seq, skip);
  };
  const act: Act = (what, m, which) => {
    switch (what) {
      case "react":
        return void attempt(live.client.react(id, m.seq, which ?? ""));
      case "reply":
        edit(null);
        return live.answer(input, m);
      case "retry":
        return void attempt(live.client.retryReply(id, m.seq).then(sent));
      case "copy":
        return copyMessages([m], live);
      case "select":
        return toggle(m);
      case "edit":
        return edit(m);
      case "show":
        return show(m.replyTo!);
      case "pin":
      case "unpin":
        return setPinned(live, m, what === "pin");
      case "thread":
        return threads?.open(threadOf(m));
      default:
        ask({ what, message: m, which });
    }
  };
  const unselect = () => {
    clear();
    pane.current!.querySelector<HTMLElement>(".messages")!.focus({ preventScroll: true }); // the bar and the checkboxes go
  };

  const write = may.writeIn(conversation, root);
  const slowMode = write && !isAdmin(conversation) ? (conversation.controls?.slowMode ?? 0) : 0;
  const editLast = () => {
    const m = timeline?.items.findLast((i): i is Message => i.type === "message" && i.own && may.edit(conversation, i, live.lastOnline));
    if (m && offers("editing") && !timeline!.after) edit(m);
  };
  // Who begins to write while the messages have the focus writes in the field.
  const keys = (e: KeyboardEvent) => {
    const on = e.target as HTMLElement;
    if ((selecting || panel) && e.key === "Escape" && !composing(e) && !e.defaultPrevented && !on.closest("dialog")) {
      e.preventDefault();
      if (selecting) unselect();
      else panel?.close();
    }
    if (e.key.length === 1 && e.key !== " " && !e.ctrlKey && !e.metaKey && !e.altKey && on.matches(".messages, .messages li"))
      pane.current!.querySelector("textarea")?.focus();
  };
  const holdsFiles = (e: DragEvent) =>
    offers("attachments") && write && may.attach(conversation) && !!e.dataTransfer?.types.includes("Files");
  const Pane = only ? "div" : "section";
  return (
    <Pane
      ref={pane}
      className={panel ? "pane details thread" : "pane chat"}
      aria-label={only ? undefined : panel ? t("Thread") : live.face(conversation).name}
      onKeyDown={keys}
      onDragOver={(e) => {
        if (holdsFiles(e)) {
          e.preventDefault();
          setOver(true);
        }
      }}
      onDragLeave={(e) => {
        if (!e.currentTarget.contains(e.relatedTarget as Node | null)) setOver(false);
      }}
      onDrop={(e) => {
        setOver(false);
        if (holdsFiles(e)) {
          e.preventDefault();
          attach([...e.dataTransfer!.files]);
        }
      }}
    >
      {panel && <ThreadHeader conversation={conversation} root={timeline?.message(panel.thread.root) ?? undefined} close={panel.close} />}
      {!only && setDetails && (
        <Part
          part="Header"
          conversation={conversation}
          title={live.face(conversation).name}
          back={back}
          search={search}
          openDetails={offers("details") ? () => setDetails(true) : undefined}
        >
          {header ?? (
            <ChatBar
              conversation={conversation}
              back={back}
              details={details}
              setDetails={setDetails}
              search={search}
              chooseDate={() => chooseDate(serverNow())}
            />
          )}
        </Part>
      )}
      {only !== "composer" && !panel && <CallPart part="Banner" conversation={conversation} />}
      {newcomers && <newcomers.NewcomersBar conversation={conversation} />}
      {pins && <pins.PinBar conversation={conversation} show={(m) => show(m.seq, m)} />}
      {threads && <NextThreadButton conversation={conversation} except={threads.current?.root} open={threads.open} />}
      <div className="scroll" hidden={only === "composer"}>
        {timeline && only !== "composer" && (
          <MessageList
            self={list}
            live={live}
            conversation={conversation}
            timeline={timeline}
            items={timeline.items}
            drafts={timeline.drafts}
            unread={unread}
            seen={seen}
            act={act}
            offers={offers}
            notices={encryption?.notices ?? none}
            unverified={encryption?.unverified ?? none}
            verify={verify}
            selected={selected}
            chooseDate={chooseDate}
            toMention={() => setJump({})}
          />
        )}
        {over && (
          <div className="drop">
            <Icon name="clip" />
            {t("Drop files here")}
          </div>
        )}
      </div>
      {only !== "composer" && !panel && conversation.encrypted && menus && (
        <menus.ResendNotice conversation={conversation} unverified={encryption?.unverified ?? none} verify={verify} />
      )}
      {only !== "composer" && write && conversation.encrypted && (
        <WaitingNotice conversation={conversation} status={encryption} live={live} />
      )}
      {selecting && <SelectionBar messages={selected} conversation={conversation} live={live} done={unselect} />}
      {only !== "messages" &&
        (!selecting || editing) && ( // unmounting would discard the edit
          <Part part="Composer" conversation={conversation} thread={root}>
            {slowMode > 0 && <SlowMode seconds={slowMode} until={conversation.nextSendAt} />}
            {write ? (
              <Composer
                key={editing ? `edit ${editing.seq}` : "new"}
                live={live}
                conversation={conversation}
                autoFocus={autoFocus || edited.current}
                editLast={editLast}
                attach={attach}
                createPoll={() => setPolling(true)}
                sent={sent}
              >
                {panel && !editing && <AlsoToChat input={input} />}
              </Composer>
            ) : (
              <Closed conversation={conversation} live={live} />
            )}
          </Part>
        )}
      {files && <LazyAttachDialog live={live} conversation={conversation} files={files} close={() => attach(null)} sent={sent} />}
      {polling && <NewPollDialog conversation={conversation} close={() => setPolling(false)} sent={sent} />}
      {date !== null && (
        <DateDialog
          conversation={conversation}
          at={date}
          show={(seq) => (seq ? list.current?.show(Math.max(seq, root ?? 0)) : list.current?.toNewest())}
          close={() => chooseDate(null)}
        />
      )}
      {jump && timeline && (
        <JumpToMessage
          conversation={conversation}
          timeline={timeline}
          seq={jump.seq}
          show={(seq, message, skip) => show(seq, message, jump.skip ?? skip)}
          close={() => setJump(null)}
        />
      )}
      {asking?.what === "sender" && <SenderDialog conversation={conversation} user={asking.message.from} go={go} close={() => ask(null)} />}
      {verifying !== null && <VerifyDialog conversation={conversation} user={verifying} close={() => verify(null)} />}
      {asking && <MessageDialog {...asking} live={live} conversation={conversation} items={timeline!.items} close={() => ask(null)} />}
    </Pane>
  );
}

/** Closed stands in the place of the field where the user can not write. */
function Closed({ conversation: c, live }: { conversation: Conversation; live: Live }) {
  const signIn = useContext(SignInContext);
  const blocked = c.blocked && !c.left && c.peer?.user;
  return (
    <div className="composer closed" role="status">
      {closedText(c, live)}
      {needsSignIn(c, live) && signIn}
      {blocked && (
        <button className="button plain small" onClick={() => attempt(live.client.block(blocked, false))}>
          {t("Unblock")}
        </button>
      )}
    </div>
  );
}

const none: readonly never[] = [];
