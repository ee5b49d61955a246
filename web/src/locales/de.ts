// German: the texts that only the messenger uses. This is a machine translation.
import type { Translations } from "@parleychat/react/src/locales/index.ts";

export default {
  "{count} new messages#any_count": "{count} neue Nachrichten",
  "{count} unsent message in {places} conversations|{count} unsent messages in {places} conversations": {
    one: "{count} ungesendete Nachricht in {places} Unterhaltungen",
    other: "{count} ungesendete Nachrichten in {places} Unterhaltungen",
  },
  "{count} unsent message to {names}|{count} unsent messages to {names}": {
    one: "{count} ungesendete Nachricht an {names}",
    other: "{count} ungesendete Nachrichten an {names}",
  },
  "{messages} will be lost if you log out now.": {
    one: "{messages} geht verloren, wenn du dich jetzt abmeldest.",
    other: "{messages} gehen verloren, wenn du dich jetzt abmeldest.",
  },
  "{messages} will be sent first, if possible.": {
    one: "{messages} wird nach Möglichkeit vorher gesendet.",
    other: "{messages} werden nach Möglichkeit vorher gesendet.",
  },
  "Another client is using a copy of this browser’s data.": "Ein anderer Client verwendet eine Kopie der Daten dieses Browsers.",
  "Another user is logged in": "Jemand anderes ist angemeldet",
  "Back up first": "Zuerst sichern",
  "Browser storage is full": "Der Browserspeicher ist voll",
  "Browser storage is unavailable": "Der Browserspeicher ist nicht verfügbar",
  "Can’t reach the login provider. Try again in a moment.": "Der Anmeldedienst ist nicht erreichbar. Versuche es gleich erneut.",
  "Can’t reach the login provider. Your messages will be sent when it is back.":
    "Der Anmeldedienst ist nicht erreichbar. Deine Nachrichten werden gesendet, sobald er wieder da ist.",
  "Can’t reach the server. Try again in a moment.": "Der Server ist nicht erreichbar. Versuche es gleich erneut.",
  "Can’t reach your app’s login service. Try again in a moment.":
    "Der Anmeldedienst deiner App ist nicht erreichbar. Versuche es gleich erneut.",
  "Demo users": "Demo-Konten",
  "Encrypted messages since your last backup may be lost.": "Verschlüsselte Nachrichten seit deinem letzten Backup können verloren gehen.",
  "Enter a name to log in.": "Gib einen Namen ein, um dich anzumelden.",
  "For new messages, on this device.": "Für neue Nachrichten, auf diesem Gerät.",
  "Log in": "Anmelden",
  "Log in again": "Erneut anmelden",
  "Log in as {user}": "Als {user} anmelden",
  "Log in as a demo user": "Mit einem Demo-Konto anmelden",
  "Log in as another user": "Mit einem anderen Konto anmelden",
  "Log in to your app first.": "Melde dich zuerst in deiner App an.",
  "Log in with a token": "Mit einem Token anmelden",
  "Log in with a token.": "Melde dich mit einem Token an.",
  "Log in with your account.": "Melde dich mit deinem Konto an.",
  "Log out anyway": "Trotzdem abmelden",
  "Log out?": "Abmelden?",
  "Logging in needs HTTPS. Open this page at its https:// address.":
    "Die Anmeldung erfordert HTTPS. Öffne diese Seite unter ihrer https://-Adresse.",
  "Logging in…": "Anmeldung läuft…",
  "Logging out…": "Abmeldung läuft…",
  "New message": "Neue Nachricht",
  "New token for {user}": "Neues Token für {user}",
  Notifications: "Benachrichtigungen",
  "Notifications are blocked. Allow them for this site in your browser’s settings, then turn them on here.":
    "Benachrichtigungen sind blockiert. Erlaube sie für diese Website in den Browsereinstellungen und schalte sie dann hier ein.",
  "Notifications need a secure (HTTPS) connection.": "Benachrichtigungen erfordern eine sichere Verbindung (HTTPS).",
  or: "oder",
  ["Parley can’t read or save its data. Reload the page. If that doesn’t help, " +
  "log out to clear the data. Encrypted messages are then lost on this device."]:
    "Parley kann seine Daten weder lesen noch speichern. Lade die Seite neu. " +
    "Hilft das nicht, melde dich ab, um die Daten zu löschen. Verschlüsselte Nachrichten gehen dann auf diesem Gerät verloren.",
  "Parley has stopped": "Parley wurde angehalten",
  "Parley is open elsewhere": "Parley ist woanders geöffnet",
  "Parley needs space to save your messages. Free up some space, then reload the page.":
    "Parley braucht Platz, um deine Nachrichten zu speichern. Gib Speicherplatz frei und lade dann die Seite neu.",
  "Please log in again": "Bitte melde dich erneut an",
  "Please reload": "Bitte neu laden",
  "A new version is available.": "Eine neue Version ist verfügbar.",
  Reload: "Neu laden",
  "Setting up notifications for when Parley is closed…":
    "Benachrichtigungen für die Zeit, in der Parley geschlossen ist, werden eingerichtet…",
  "Show message previews": "Nachrichtenvorschau anzeigen",
  "Play a tone": "Ton abspielen",
  "When a message arrives while this page is open.": "Wenn eine Nachricht ankommt, während diese Seite geöffnet ist.",
  "Show notifications": "Benachrichtigungen anzeigen",
  "Switch user in a new tab": "Konto in neuem Tab wechseln",
  "The data in this browser belongs to another user. Log in again to continue.":
    "Die Daten in diesem Browser gehören zu einem anderen Konto. Melde dich erneut an, um fortzufahren.",
  "The login has expired. Please log in again.": "Die Anmeldung ist abgelaufen. Bitte melde dich erneut an.",
  "The login provider refused the login: {detail}": "Der Anmeldedienst hat die Anmeldung abgelehnt: {detail}",
  "The login provider’s response is not valid: {detail}": "Die Antwort des Anmeldedienstes ist ungültig: {detail}",
  "The login was cancelled or denied.": "Die Anmeldung wurde abgebrochen oder abgelehnt.",
  "Theme: dark": "Design: dunkel",
  "Theme: light": "Design: hell",
  "Theme: system": "Design: System",
  "There is no connection, so this browser will stay in your list of devices.":
    "Es besteht keine Verbindung, daher bleibt dieser Browser in deiner Geräteliste.",
  "They will be available when you log in again.": "Sie sind wieder verfügbar, wenn du dich erneut anmeldest.",
  "This browser doesn’t support notifications.": "Dieser Browser unterstützt keine Benachrichtigungen.",
  "This browser has no backup.": "Dieser Browser hat kein Backup.",
  "This device was logged out": "Dieses Gerät wurde abgemeldet",
  "This is not a valid token.": "Das ist kein gültiges Token.",
  "This login was not started in this tab, or was already used. Please log in again.":
    "Diese Anmeldung wurde nicht in diesem Tab begonnen oder schon verwendet. Bitte melde dich erneut an.",
  "This name can’t be used. Try another.": "Dieser Name kann nicht verwendet werden. Versuche einen anderen.",
  "This server has no demo users. Paste a login token from your app.":
    "Dieser Server hat keine Demo-Konten. Füge ein Anmeldetoken aus deiner App ein.",
  "This token is for {subject}, not {user}.": "Dieses Token gilt für {subject}, nicht für {user}.",
  "This version of Parley is not compatible with the server.": "Diese Version von Parley ist nicht mit dem Server kompatibel.",
  "To get notifications, add Parley to your Home Screen from the Share menu and open it from there.":
    "Um Benachrichtigungen zu erhalten, füge Parley über das Teilen-Menü zum Home-Bildschirm hinzu und öffne es von dort.",
  "To read them again, you will need your recovery code or a linked device.":
    "Um sie wieder zu lesen, brauchst du deinen Wiederherstellungscode oder ein verknüpftes Gerät.",
  Token: "Token",
  "Turn on notifications to hear about new messages when you aren’t looking at Parley.":
    "Schalte Benachrichtigungen ein, um von neuen Nachrichten zu erfahren, wenn du Parley gerade nicht ansiehst.",
  "When off, notifications don’t include the text.": "Wenn aus, enthalten Benachrichtigungen keinen Text.",
  "You have logged out": "Du hast dich abgemeldet",
  "You have logged out.": "Du hast dich abgemeldet.",
  "You logged out in another tab.": "Du hast dich in einem anderen Tab abgemeldet.",
  "You may have new messages.": "Du hast vielleicht neue Nachrichten.",
  "Call answered": "Anruf angenommen",
  "Missed call": "Verpasster Anruf",
  "You will be notified even when Parley is closed.": "Du wirst auch benachrichtigt, wenn Parley geschlossen ist.",
  "You will be notified only while Parley is open. Push notifications couldn’t be set up.":
    "Du wirst nur benachrichtigt, solange Parley geöffnet ist. Push-Benachrichtigungen konnten nicht eingerichtet werden.",
  "You will be notified only while Parley is open. This browser can’t receive push notifications.":
    "Du wirst nur benachrichtigt, solange Parley geöffnet ist. Dieser Browser kann keine Push-Benachrichtigungen empfangen.",
  "You will be notified only while Parley is open. This server doesn’t send push notifications.":
    "Du wirst nur benachrichtigt, solange Parley geöffnet ist. Dieser Server sendet keine Push-Benachrichtigungen.",
  "Your conversations will be removed from this browser.": "Deine Unterhaltungen werden aus diesem Browser entfernt.",
  "Your encrypted messages will be backed up first.": "Deine verschlüsselten Nachrichten werden vorher gesichert.",
  ["Your encrypted messages will be permanently lost on this device. " +
  "Unless another device has them, this is the last copy, and logging in again won’t bring them back."]:
    "Deine verschlüsselten Nachrichten gehen auf diesem Gerät endgültig verloren. " +
    "Wenn kein anderes Gerät sie hat, ist dies die letzte Kopie, und eine neue Anmeldung bringt sie nicht zurück.",
  "Your session couldn’t be renewed. Unsent messages are saved.":
    "Deine Sitzung konnte nicht verlängert werden. Ungesendete Nachrichten sind gespeichert.",
  "Your session has expired. Unsent messages are saved and will be sent after you log in.":
    "Deine Sitzung ist abgelaufen. Ungesendete Nachrichten sind gespeichert und werden nach der Anmeldung gesendet.",
  "Your session was ended remotely. Log in again to continue.":
    "Deine Sitzung wurde aus der Ferne beendet. Melde dich erneut an, um fortzufahren.",
} satisfies Translations;
