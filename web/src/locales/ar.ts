// Arabic: the texts that only the messenger uses. This is a machine translation.
import type { Translations } from "@parleychat/react/src/locales/index.ts";

export default {
  "{count} new messages#any_count": "رسائل جديدة: {count}",
  "{count} unsent message in {places} conversations|{count} unsent messages in {places} conversations": {
    zero: "{count} رسالة غير مرسلة في محادثات عددها {places}",
    one: "رسالة واحدة غير مرسلة في محادثات عددها {places}",
    two: "رسالتان غير مرسلتين في محادثات عددها {places}",
    few: "{count} رسائل غير مرسلة في محادثات عددها {places}",
    many: "{count} رسالة غير مرسلة في محادثات عددها {places}",
    other: "{count} رسالة غير مرسلة في محادثات عددها {places}",
  },
  "{count} unsent message to {names}|{count} unsent messages to {names}": {
    zero: "{count} رسالة غير مرسلة إلى {names}",
    one: "رسالة واحدة غير مرسلة إلى {names}",
    two: "رسالتان غير مرسلتين إلى {names}",
    few: "{count} رسائل غير مرسلة إلى {names}",
    many: "{count} رسالة غير مرسلة إلى {names}",
    other: "{count} رسالة غير مرسلة إلى {names}",
  },
  "{messages} will be lost if you log out now.": "إذا سجّلت الخروج الآن، فسيضيع ما يلي: {messages}.",
  "{messages} will be sent first, if possible.": "سيُرسل ما يلي أولًا إن أمكن: {messages}.",
  "Another client is using a copy of this browser’s data.": "يستخدم تطبيق آخر نسخة من بيانات هذا المتصفح.",
  "Another user is logged in": "مستخدم آخر مسجّل الدخول",
  "Back up first": "النسخ الاحتياطي أولًا",
  "Browser storage is full": "مساحة تخزين المتصفح ممتلئة",
  "Browser storage is unavailable": "مساحة تخزين المتصفح غير متاحة",
  "Can’t reach the login provider. Try again in a moment.": "يتعذّر الوصول إلى مزوّد تسجيل الدخول. حاول بعد قليل.",
  "Can’t reach the login provider. Your messages will be sent when it is back.":
    "يتعذّر الوصول إلى مزوّد تسجيل الدخول. ستُرسل رسائلك عند عودته.",
  "Can’t reach the server. Try again in a moment.": "يتعذّر الوصول إلى الخادم. حاول بعد قليل.",
  "Can’t reach your app’s login service. Try again in a moment.": "يتعذّر الوصول إلى خدمة تسجيل الدخول في تطبيقك. حاول بعد قليل.",
  "Demo users": "مستخدمون تجريبيون",
  "Encrypted messages since your last backup may be lost.": "قد تفقد الرسائل المشفّرة التي تلت آخر نسخة احتياطية.",
  "Enter a name to log in.": "أدخل اسمًا لتسجيل الدخول.",
  "For new messages, on this device.": "للرسائل الجديدة، على هذا الجهاز.",
  "Log in": "تسجيل الدخول",
  "Log in again": "تسجيل الدخول مجددًا",
  "Log in as {user}": "تسجيل الدخول باسم {user}",
  "Log in as a demo user": "تسجيل الدخول كمستخدم تجريبي",
  "Log in as another user": "تسجيل الدخول كمستخدم آخر",
  "Log in to your app first.": "سجّل الدخول إلى تطبيقك أولًا.",
  "Log in with a token": "تسجيل الدخول برمز دخول",
  "Log in with a token.": "سجّل الدخول برمز دخول.",
  "Log in with your account.": "سجّل الدخول بحسابك.",
  "Log out anyway": "تسجيل الخروج على أي حال",
  "Log out?": "هل تريد تسجيل الخروج؟",
  "Logging in needs HTTPS. Open this page at its https:// address.":
    "يتطلب تسجيل الدخول HTTPS. افتح هذه الصفحة بعنوانها الذي يبدأ بـ https.",
  "Logging in…": "جارٍ تسجيل الدخول…",
  "Logging out…": "جارٍ تسجيل الخروج…",
  "New message": "رسالة جديدة",
  "New token for {user}": "رمز دخول جديد لـ {user}",
  Notifications: "الإشعارات",
  "Notifications are blocked. Allow them for this site in your browser’s settings, then turn them on here.":
    "الإشعارات محظورة. اسمح بها لهذا الموقع من إعدادات المتصفح، ثم فعّلها هنا.",
  "Notifications need a secure (HTTPS) connection.": "تتطلب الإشعارات اتصالًا آمنًا (HTTPS).",
  or: "أو",
  ["Parley can’t read or save its data. Reload the page. If that doesn’t help, " +
  "log out to clear the data. Encrypted messages are then lost on this device."]:
    "لا يستطيع Parley قراءة بياناته أو حفظها. أعد تحميل الصفحة. " +
    "إن لم ينفع ذلك، فسجّل الخروج لمسح البيانات. وعندها ستفقد الرسائل المشفّرة على هذا الجهاز.",
  "Parley has stopped": "توقف Parley",
  "Parley is open elsewhere": "تطبيق Parley مفتوح في مكان آخر",
  "Parley needs space to save your messages. Free up some space, then reload the page.":
    "يحتاج Parley إلى مساحة لحفظ رسائلك. أفرغ بعض المساحة، ثم أعد تحميل الصفحة.",
  "Please log in again": "يُرجى تسجيل الدخول مجددًا",
  "Please reload": "يُرجى إعادة التحميل",
  "A new version is available.": "يتوفر إصدار جديد.",
  Reload: "إعادة التحميل",
  "Setting up notifications for when Parley is closed…": "جارٍ إعداد الإشعارات لتصلك عندما يكون Parley مغلقًا…",
  "Show message previews": "عرض معاينات الرسائل",
  "Play a tone": "تشغيل نغمة",
  "When a message arrives while this page is open.": "عند وصول رسالة وهذه الصفحة مفتوحة.",
  "Show notifications": "عرض الإشعارات",
  "Switch user in a new tab": "تبديل المستخدم في علامة تبويب جديدة",
  "The data in this browser belongs to another user. Log in again to continue.":
    "البيانات في هذا المتصفح تخص مستخدمًا آخر. سجّل الدخول مجددًا للمتابعة.",
  "The login has expired. Please log in again.": "انتهت صلاحية تسجيل الدخول. يُرجى تسجيل الدخول مجددًا.",
  "The login provider refused the login: {detail}": "رفض مزوّد تسجيل الدخول العملية: {detail}",
  "The login provider’s response is not valid: {detail}": "استجابة مزوّد تسجيل الدخول غير صالحة: {detail}",
  "The login was cancelled or denied.": "تم إلغاء تسجيل الدخول أو رفضه.",
  "Theme: dark": "المظهر: داكن",
  "Theme: light": "المظهر: فاتح",
  "Theme: system": "المظهر: حسب النظام",
  "There is no connection, so this browser will stay in your list of devices.": "لا يوجد اتصال، لذا سيبقى هذا المتصفح في قائمة أجهزتك.",
  "They will be available when you log in again.": "وستكون متاحة عندما تسجّل الدخول مجددًا.",
  "This browser doesn’t support notifications.": "لا يدعم هذا المتصفح الإشعارات.",
  "This browser has no backup.": "ليس لهذا المتصفح نسخة احتياطية.",
  "This device was logged out": "تم تسجيل خروج هذا الجهاز",
  "This is not a valid token.": "رمز الدخول هذا غير صالح.",
  "This login was not started in this tab, or was already used. Please log in again.":
    "لم يبدأ تسجيل الدخول هذا في علامة التبويب هذه، أو سبق استخدامه. يُرجى تسجيل الدخول مجددًا.",
  "This name can’t be used. Try another.": "لا يمكن استخدام هذا الاسم. جرّب اسمًا آخر.",
  "This server has no demo users. Paste a login token from your app.": "لا يوجد مستخدمون تجريبيون على هذا الخادم. الصق رمز دخول من تطبيقك.",
  "This token is for {subject}, not {user}.": "رمز الدخول هذا يخص {subject}، لا {user}.",
  "This version of Parley is not compatible with the server.": "هذا الإصدار من Parley غير متوافق مع الخادم.",
  "To get notifications, add Parley to your Home Screen from the Share menu and open it from there.":
    "لتلقي الإشعارات، أضف Parley إلى الشاشة الرئيسية من قائمة المشاركة وافتحه من هناك.",
  "To read them again, you will need your recovery code or a linked device.":
    "لقراءتها مجددًا، " + "ستحتاج إلى رمز الاسترداد أو إلى جهاز مرتبط.",
  Token: "رمز الدخول",
  "Turn on notifications to hear about new messages when you aren’t looking at Parley.":
    "فعّل الإشعارات لتعرف بالرسائل الجديدة عندما لا يكون Parley أمامك.",
  "When off, notifications don’t include the text.": "عند الإيقاف، لا تتضمن الإشعارات نص الرسالة.",
  "You have logged out": "لقد سجّلت الخروج",
  "You have logged out.": "لقد سجّلت الخروج.",
  "You logged out in another tab.": "لقد سجّلت الخروج في علامة تبويب أخرى.",
  "You may have new messages.": "قد تكون لديك رسائل جديدة.",
  "Call answered": "تم الرد على المكالمة",
  "Missed call": "مكالمة فائتة",
  "You will be notified even when Parley is closed.": "ستصلك الإشعارات حتى عندما يكون Parley مغلقًا.",
  "You will be notified only while Parley is open. Push notifications couldn’t be set up.":
    "لن تصلك الإشعارات إلا عندما يكون Parley مفتوحًا. تعذّر إعداد الإشعارات الفورية.",
  "You will be notified only while Parley is open. This browser can’t receive push notifications.":
    "لن تصلك الإشعارات إلا عندما يكون Parley مفتوحًا. لا يستطيع هذا المتصفح تلقي الإشعارات الفورية.",
  "You will be notified only while Parley is open. This server doesn’t send push notifications.":
    "لن تصلك الإشعارات إلا عندما يكون Parley مفتوحًا. لا يرسل هذا الخادم إشعارات فورية.",
  "Your conversations will be removed from this browser.": "ستُزال محادثاتك من هذا المتصفح.",
  "Your encrypted messages will be backed up first.": "ستُنسخ رسائلك المشفّرة احتياطيًا أولًا.",
  ["Your encrypted messages will be permanently lost on this device. " +
  "Unless another device has them, this is the last copy, and logging in again won’t bring them back."]:
    "ستفقد رسائلك المشفّرة نهائيًا على هذا الجهاز. وما لم تكن موجودة على جهاز آخر، فهذه آخر نسخة منها، ولن يعيدها تسجيل الدخول مجددًا.",
  "Your session couldn’t be renewed. Unsent messages are saved.": "تعذّر تجديد جلستك. الرسائل غير المرسلة محفوظة.",
  "Your session has expired. Unsent messages are saved and will be sent after you log in.":
    "انتهت صلاحية جلستك. الرسائل غير المرسلة محفوظة وستُرسل بعد تسجيل الدخول.",
  "Your session was ended remotely. Log in again to continue.": "أُنهيت جلستك عن بُعد. سجّل الدخول مجددًا للمتابعة.",
} satisfies Translations;
