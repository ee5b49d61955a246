plugins {
    id("com.android.application") version "9.1.0"
    id("org.jetbrains.kotlin.plugin.compose") version "2.2.10" // the Kotlin that the Android plugin has built in
}

val parleyVersion = providers.gradleProperty("parleyVersion").get()

android {
    namespace = "com.example.chat"
    compileSdk = 36
    defaultConfig {
        minSdk = 26
        targetSdk = 36
        buildConfigField("String", "PARLEY_URL", "\"${property("parleyUrl")}\"")
        buildConfigField("String", "PARLEY_TOKEN", "\"${property("parleyToken")}\"")
    }
    buildTypes {
        release {
            isMinifyEnabled = true // the SDK brings its own rules
            proguardFiles(getDefaultProguardFile("proguard-android-optimize.txt"))
            signingConfig = signingConfigs.getByName("debug")
        }
    }
    buildFeatures {
        buildConfig = true
        compose = true
    }
}

dependencies {
    implementation("io.github.parleychat:parley-android:$parleyVersion")
    implementation(platform("androidx.compose:compose-bom:2025.12.00"))
    implementation("androidx.compose.material3:material3")
    implementation("androidx.compose.material:material-icons-core")
    implementation("androidx.activity:activity-compose:1.11.0")
    implementation("androidx.lifecycle:lifecycle-process:2.9.4")
    implementation("androidx.work:work-runtime:2.10.5")
    implementation("com.google.firebase:firebase-messaging:25.0.1")
    implementation("org.jetbrains.kotlinx:kotlinx-coroutines-play-services:1.11.0")
    implementation("io.coil-kt:coil-compose:2.7.0")
}
