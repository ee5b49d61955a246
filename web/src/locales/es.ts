// Spanish: the texts that only the messenger uses. This is a machine translation.
import type { Translations } from "@parleychat/react/src/locales/index.ts";

export default {
  "{count} new messages#any_count": "{count} mensajes nuevos",
  "{count} unsent message in {places} conversations|{count} unsent messages in {places} conversations": {
    one: "{count} mensaje pendiente en {places} conversaciones",
    other: "{count} mensajes pendientes en {places} conversaciones",
  },
  "{count} unsent message to {names}|{count} unsent messages to {names}": {
    one: "{count} mensaje pendiente para {names}",
    other: "{count} mensajes pendientes para {names}",
  },
  "{messages} will be lost if you log out now.": {
    one: "Si cierras sesión ahora, se perderá {messages}.",
    other: "Si cierras sesión ahora, se perderán {messages}.",
  },
  "{messages} will be sent first, if possible.": {
    one: "Si es posible, antes se enviará {messages}.",
    other: "Si es posible, antes se enviarán {messages}.",
  },
  "Another client is using a copy of this browser’s data.": "Otro cliente está usando una copia de los datos de este navegador.",
  "Another user is logged in": "Otro usuario ha iniciado sesión",
  "Back up first": "Hacer copia primero",
  "Browser storage is full": "El almacenamiento del navegador está lleno",
  "Browser storage is unavailable": "El almacenamiento del navegador no está disponible",
  "Can’t reach the login provider. Try again in a moment.": "No se puede contactar con el proveedor de acceso. Inténtalo en un momento.",
  "Can’t reach the login provider. Your messages will be sent when it is back.":
    "No se puede contactar con el proveedor de acceso. Tus mensajes se enviarán cuando vuelva.",
  "Can’t reach the server. Try again in a moment.": "No se puede contactar con el servidor. Inténtalo en un momento.",
  "Can’t reach your app’s login service. Try again in a moment.":
    "No se puede contactar con el servicio de acceso de tu app. Inténtalo en un momento.",
  "Demo users": "Usuarios de demostración",
  "Encrypted messages since your last backup may be lost.":
    "Pueden perderse los mensajes cifrados posteriores a tu última copia de seguridad.",
  "Enter a name to log in.": "Escribe un nombre para iniciar sesión.",
  "For new messages, on this device.": "De mensajes nuevos, en este dispositivo.",
  "Log in": "Iniciar sesión",
  "Log in again": "Volver a iniciar sesión",
  "Log in as {user}": "Iniciar sesión como {user}",
  "Log in as a demo user": "Entrar como usuario de demostración",
  "Log in as another user": "Iniciar sesión como otro usuario",
  "Log in to your app first.": "Primero inicia sesión en tu app.",
  "Log in with a token": "Iniciar sesión con un token",
  "Log in with a token.": "Inicia sesión con un token.",
  "Log in with your account.": "Inicia sesión con tu cuenta.",
  "Log out anyway": "Cerrar sesión de todos modos",
  "Log out?": "¿Cerrar sesión?",
  "Logging in needs HTTPS. Open this page at its https:// address.":
    "Para iniciar sesión se necesita HTTPS. Abre esta página en su dirección https://.",
  "Logging in…": "Iniciando sesión…",
  "Logging out…": "Cerrando sesión…",
  "New message": "Mensaje nuevo",
  "New token for {user}": "Token nuevo para {user}",
  Notifications: "Notificaciones",
  "Notifications are blocked. Allow them for this site in your browser’s settings, then turn them on here.":
    "Las notificaciones están bloqueadas. Permítelas para este sitio en los ajustes del navegador y actívalas aquí.",
  "Notifications need a secure (HTTPS) connection.": "Las notificaciones requieren una conexión segura (HTTPS).",
  or: "o",
  ["Parley can’t read or save its data. Reload the page. If that doesn’t help, " +
  "log out to clear the data. Encrypted messages are then lost on this device."]:
    "Parley no puede leer ni guardar sus datos. Recarga la página. Si no funciona, cierra sesión para borrar los datos. " +
    "Los mensajes cifrados se perderán entonces en este dispositivo.",
  "Parley has stopped": "Parley se ha detenido",
  "Parley is open elsewhere": "Parley está abierto en otro lugar",
  "Parley needs space to save your messages. Free up some space, then reload the page.":
    "Parley necesita espacio para guardar tus mensajes. Libera espacio y recarga la página.",
  "Please log in again": "Vuelve a iniciar sesión",
  "Please reload": "Recarga la página",
  "A new version is available.": "Hay una nueva versión disponible.",
  Reload: "Recargar",
  "Setting up notifications for when Parley is closed…": "Configurando las notificaciones para cuando Parley esté cerrado…",
  "Show message previews": "Mostrar vista previa de los mensajes",
  "Play a tone": "Reproducir un tono",
  "When a message arrives while this page is open.": "Cuando llega un mensaje con esta página abierta.",
  "Show notifications": "Mostrar notificaciones",
  "Switch user in a new tab": "Cambiar de usuario en otra pestaña",
  "The data in this browser belongs to another user. Log in again to continue.":
    "Los datos de este navegador son de otro usuario. Vuelve a iniciar sesión para continuar.",
  "The login has expired. Please log in again.": "El inicio de sesión ha caducado. Vuelve a iniciar sesión.",
  "The login provider refused the login: {detail}": "El proveedor de acceso rechazó el inicio de sesión: {detail}",
  "The login provider’s response is not valid: {detail}": "La respuesta del proveedor de acceso no es válida: {detail}",
  "The login was cancelled or denied.": "El inicio de sesión se canceló o se denegó.",
  "Theme: dark": "Tema: oscuro",
  "Theme: light": "Tema: claro",
  "Theme: system": "Tema: sistema",
  "There is no connection, so this browser will stay in your list of devices.":
    "No hay conexión, así que este navegador seguirá en tu lista de dispositivos.",
  "They will be available when you log in again.": "Estarán disponibles cuando vuelvas a iniciar sesión.",
  "This browser doesn’t support notifications.": "Este navegador no admite notificaciones.",
  "This browser has no backup.": "Este navegador no tiene copia de seguridad.",
  "This device was logged out": "Se cerró la sesión de este dispositivo",
  "This is not a valid token.": "Este token no es válido.",
  "This login was not started in this tab, or was already used. Please log in again.":
    "Este inicio de sesión no empezó en esta pestaña, o ya se usó. Vuelve a iniciar sesión.",
  "This name can’t be used. Try another.": "No se puede usar este nombre. Prueba con otro.",
  "This server has no demo users. Paste a login token from your app.":
    "Este servidor no tiene usuarios de demostración. Pega un token de acceso de tu app.",
  "This token is for {subject}, not {user}.": "Este token es de {subject}, no de {user}.",
  "This version of Parley is not compatible with the server.": "Esta versión de Parley no es compatible con el servidor.",
  "To get notifications, add Parley to your Home Screen from the Share menu and open it from there.":
    "Para recibir notificaciones, añade Parley a la pantalla de inicio desde el menú Compartir y ábrelo desde allí.",
  "To read them again, you will need your recovery code or a linked device.":
    "Para volver a leerlos necesitarás tu código de recuperación o un dispositivo vinculado.",
  Token: "Token",
  "Turn on notifications to hear about new messages when you aren’t looking at Parley.":
    "Activa las notificaciones para enterarte de los mensajes nuevos cuando no estés mirando Parley.",
  "When off, notifications don’t include the text.": "Si se desactiva, las notificaciones no incluyen el texto.",
  "You have logged out": "Has cerrado sesión",
  "You have logged out.": "Has cerrado sesión.",
  "You logged out in another tab.": "Cerraste sesión en otra pestaña.",
  "You may have new messages.": "Puede que tengas mensajes nuevos.",
  "Call answered": "Llamada contestada",
  "Missed call": "Llamada perdida",
  "You will be notified even when Parley is closed.": "Recibirás notificaciones aunque Parley esté cerrado.",
  "You will be notified only while Parley is open. Push notifications couldn’t be set up.":
    "Solo recibirás notificaciones mientras Parley esté abierto. No se pudieron configurar las notificaciones push.",
  "You will be notified only while Parley is open. This browser can’t receive push notifications.":
    "Solo recibirás notificaciones mientras Parley esté abierto. Este navegador no puede recibir notificaciones push.",
  "You will be notified only while Parley is open. This server doesn’t send push notifications.":
    "Solo recibirás notificaciones mientras Parley esté abierto. Este servidor no envía notificaciones push.",
  "Your conversations will be removed from this browser.": "Tus conversaciones se quitarán de este navegador.",
  "Your encrypted messages will be backed up first.": "Antes se hará una copia de seguridad de tus mensajes cifrados.",
  ["Your encrypted messages will be permanently lost on this device. " +
  "Unless another device has them, this is the last copy, and logging in again won’t bring them back."]:
    "Tus mensajes cifrados se perderán para siempre en este dispositivo. " +
    "Si no están en otro dispositivo, esta es la última copia, y volver a iniciar sesión no los recuperará.",
  "Your session couldn’t be renewed. Unsent messages are saved.": "No se pudo renovar tu sesión. Los mensajes pendientes están guardados.",
  "Your session has expired. Unsent messages are saved and will be sent after you log in.":
    "Tu sesión ha caducado. Los mensajes pendientes están guardados y se enviarán cuando inicies sesión.",
  "Your session was ended remotely. Log in again to continue.":
    "Tu sesión se cerró de forma remota. Vuelve a iniciar sesión para continuar.",
} satisfies Translations;
