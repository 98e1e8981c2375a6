import Glibc

package func decimalLogarithm(_ value: Double) -> Double { log10(value) }
