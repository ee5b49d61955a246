require 'json'

package = JSON.parse(File.read(File.join(__dir__, '..', 'package.json')))

Pod::Spec.new do |s|
  s.name = 'ParleyStorage'
  s.version = package['version']
  s.summary = "Keeps Parley's stores out of device backups."
  s.license = package['license']
  s.author = 'The Parley authors'
  s.homepage = 'https://github.com/parleychat/parley'
  s.source = { git: 'https://github.com/parleychat/parley.git' }
  s.platforms = { ios: '16.4' }
  s.swift_version = '5.9'
  s.static_framework = true
  s.source_files = '*.swift'
  s.pod_target_xcconfig = { 'DEFINES_MODULE' => 'YES' }
  s.dependency 'ExpoModulesCore'
end
